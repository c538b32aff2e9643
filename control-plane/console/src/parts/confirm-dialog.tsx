// A confirmation dialog for actions that can't be undone.
import { render } from "preact";
import { Dialog } from "./dialog";

/** Ends an action that the user declined to confirm. Forms keep their input and show no error. */
export class Cancelled extends Error {}

interface ConfirmOptions {
  /** The confirm button's label. Use a verb such as "Delete" rather than "OK". */
  confirmLabel: string;
  cancelLabel?: string;
  danger?: boolean;
}

/**
 * Resolves to true if the user confirms. `question` is split after its first question mark. The
 * first part becomes the dialog's title, and the rest becomes the body.
 */
export function confirmAction(
  question: string,
  { confirmLabel, cancelLabel = "Cancel", danger }: ConfirmOptions,
): Promise<boolean> {
  const [, title = question, consequence = ""] =
    /^((?:[^"?]|"[^"]*")*\?)\s+(.*)$/s.exec(question) ?? [];
  const container = document.body.appendChild(document.createElement("div"));

  return new Promise((resolve) => {
    const closeWith = (isConfirmed: boolean) => (): void => {
      window.removeEventListener("popstate", cancel);
      render(null, container);
      container.remove();
      resolve(isConfirmed);
    };

    const cancel = closeWith(false);

    // Cancel the dialog if the user navigates back.
    window.addEventListener("popstate", cancel);
    render(
      <Dialog alert title={title} close={cancel}>
        {consequence && <p class="consequence">{consequence}</p>}
        <div class="answers-row">
          <button type="button" class="button" onClick={cancel}>
            {cancelLabel}
          </button>
          <button
            type="button"
            class={danger ? "button danger" : "button main"}
            onClick={closeWith(true)}
          >
            {confirmLabel}
          </button>
        </div>
      </Dialog>,
      container,
    );
  });
}
