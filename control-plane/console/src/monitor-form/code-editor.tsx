// CodeMirror for bodies and JSON. In a shadow root it adopts its style sheets, which the Content-Security-Policy allows.
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import {
  HighlightStyle,
  bracketMatching,
  indentOnInput,
  syntaxHighlighting,
} from "@codemirror/language";
import { EditorState } from "@codemirror/state";
import { EditorView, keymap, placeholder } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import type { JSX } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

const SHARED = [
  json(),
  history(),
  bracketMatching(),
  indentOnInput(),
  keymap.of([...defaultKeymap, ...historyKeymap]),
  EditorView.lineWrapping,
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.propertyName, color: "var(--accent)" },
      { tag: [tags.number, tags.bool, tags.null], fontWeight: "600" },
    ]),
  ),
  EditorView.theme({
    "&": { maxHeight: "70vh", fontSize: "var(--size-2)" },
    "&.cm-focused": { outline: "none" },
    ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.5", overflow: "auto" },
    ".cm-content": { minHeight: "var(--code-height)", caretColor: "var(--text)" },
    ".cm-placeholder": { color: "var(--text-3)" },
  }),
];

interface CodeEditorProps {
  label: string;
  placeholder?: string;
  value: string;
  change: (text: string) => void;
}

export function CodeEditor(props: CodeEditorProps): JSX.Element {
  const host = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | null>(null);
  const change = useRef(props.change);
  change.current = props.change;
  useLayoutEffect(() => {
    if (view.current?.state.sliceDoc() === props.value) return;
    const extensions = [
      SHARED,
      // A multipart body needs its line ends.
      props.value.includes("\r\n") ? EditorState.lineSeparator.of("\r\n") : [],
      placeholder(props.placeholder ?? ""),
      EditorView.contentAttributes.of({ "aria-label": props.label, tabindex: "0" }),
      EditorView.updateListener.of(
        (update) => update.docChanged && change.current(update.state.sliceDoc()),
      ),
    ];
    view.current ??= new EditorView({ parent: host.current?.attachShadow({ mode: "open" }) });
    view.current.setState(EditorState.create({ doc: props.value, extensions }));
  }, [props.value, props.label, props.placeholder]);
  useLayoutEffect(() => () => view.current?.destroy(), []);
  // Outside of the shadow root, typed letters would look like shortcuts.
  return <div ref={host} role="none" onKeyDown={(event) => event.stopPropagation()} />;
}
