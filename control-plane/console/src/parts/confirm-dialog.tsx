// Asks before an action that cannot be undone.
import { render } from "preact";
import { Dialog } from "./dialog";

interface Choice {
  /** The button that agrees. It names the action: "Delete", not "OK". */
  confirm: string;
  danger?: boolean;
}

/** Whether the person agrees. The text up to the question mark is the title, and the rest says what follows. */
export function ask(question: string, { confirm, danger }: Choice): Promise<boolean> {
  const [, title = question, consequence = ""] =
    /^((?:[^"?]|"[^"]*")*\?)\s+(.*)$/s.exec(question) ?? [];
  const host = document.body.appendChild(document.createElement("div"));
  return new Promise((resolve) => {
    const answer = (agrees: boolean) => (): void => {
      // A question about a page that was left with "Back" has no subject.
      window.removeEventListener("popstate", cancel);
      render(null, host);
      host.remove();
      resolve(agrees);
    };
    const cancel = answer(false);
    window.addEventListener("popstate", cancel);
    render(
      <Dialog alert title={title} close={cancel}>
        {consequence && <p class="consequence">{consequence}</p>}
        <div class="answers-row">
          <button type="button" class="button" onClick={cancel}>
            Cancel
          </button>
          <button
            type="button"
            class={danger ? "button danger" : "button main"}
            onClick={answer(true)}
          >
            {confirm}
          </button>
        </div>
      </Dialog>,
      host,
    );
  });
}
