// Copies text, also on a page that came over plain HTTP, as that of a new installation does.

export async function copy(text: string): Promise<void> {
  // Browsers offer this only over HTTPS and on localhost.
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const source = Object.assign(document.createElement("pre"), {
    className: "unseen",
    textContent: text,
  });
  document.body.append(source);
  getSelection()?.selectAllChildren(source);
  const isCopied = document.execCommand("copy");
  source.remove();
  if (!isCopied)
    throw new Error("Your browser blocked clipboard access. Select the text and copy it manually.");
}
