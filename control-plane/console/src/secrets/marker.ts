// Keeps the `__redacted__` marker in one piece, because a damaged marker would be saved as the secret.

const MARKERS = /__redacted__(?:outdated__)?/g;

/** Handles `beforeinput`. If the edit touches a marker, this makes it replace the whole marker. */
export function selectEditedMarker({ target, inputType }: InputEvent): void {
  if (!(target instanceof HTMLInputElement || target instanceof HTMLTextAreaElement)) return;

  const start = target.selectionStart ?? 0;
  const end = target.selectionEnd ?? 0;
  const editStart = start === end && inputType.endsWith("Backward") ? start - 1 : start;
  const editEnd = start === end && inputType.endsWith("Forward") ? end + 1 : end;

  for (const { 0: marker, index } of target.value.matchAll(MARKERS)) {
    const markerEnd = index + marker.length;
    if (marker === target.value || (editStart < markerEnd && editEnd > index)) {
      target.setSelectionRange(
        Math.min(target.selectionStart ?? 0, index),
        Math.max(target.selectionEnd ?? 0, markerEnd),
      );
    }
  }
}
