// A modal dialog. Render the component to open the dialog. The browser keeps the focus inside it.
import { X } from "lucide-preact";
import type { ComponentChildren, JSX } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import "./dialog.css";

interface DialogProps {
  title: string;
  /**
   * Called when the user presses Esc or clicks the close button. The parent must then stop
   * rendering the dialog.
   */
  close: () => void;
  /** Widens the dialog to fit a two-column form. */
  wide?: boolean;
  /** Renders an `alertdialog`, which has no close button. */
  alert?: boolean;
  children: ComponentChildren;
}

export function Dialog({ title, close, wide, alert, children }: DialogProps): JSX.Element {
  const id = useId();
  const dialog = useRef<HTMLDialogElement>(null);

  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Closing returns the focus to the button that opened the dialog.
    return () => element?.close();
  }, []);

  return (
    // `onKeyDown` stops key events, which disables the page's shortcuts while the dialog is open.
    //
    // `onCancel` handles Esc, because the `close` event fires asynchronously. That event can even
    // arrive after unmounting. `onClose` ignores it then, because it would close the next dialog.
    <dialog
      ref={dialog}
      class={wide ? "dialog broad" : "dialog"}
      role={alert ? "alertdialog" : undefined}
      aria-labelledby={id}
      aria-describedby={alert ? `${id}-body` : undefined}
      onCancel={close}
      onClose={(event) => event.currentTarget.isConnected && close()}
      onKeyDown={(event) => event.stopPropagation()}
    >
      <h2 id={id}>{title}</h2>
      <div id={`${id}-body`}>{children}</div>
      {!alert && (
        <button type="button" class="dialog-close" title="Close" onClick={close}>
          <X aria-hidden="true" />
        </button>
      )}
    </dialog>
  );
}
