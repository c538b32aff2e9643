// Clipboard access, with a fallback for installations that are served over plain HTTP.

export async function copyToClipboard(text: string): Promise<void> {
  // The Clipboard API is only available over HTTPS and on localhost.
  if (navigator.clipboard) return navigator.clipboard.writeText(text);

  const hiddenElement = Object.assign(document.createElement("pre"), {
    className: "unseen",
    textContent: text,
  });
  document.body.append(hiddenElement);
  getSelection()?.selectAllChildren(hiddenElement);

  const isCopied = document.execCommand("copy");
  hiddenElement.remove();
  if (!isCopied) {
    throw new Error("Your browser blocked clipboard access. Select the text and copy it manually.");
  }
}
