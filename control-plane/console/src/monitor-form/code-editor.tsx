// A CodeMirror editor for request bodies and JSON. The Content Security Policy blocks CodeMirror's
// inline styles. The editor is therefore mounted in a shadow root, where CodeMirror uses adopted
// style sheets instead.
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

const BASE_EXTENSIONS = [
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
  const onChangeRef = useRef(props.change);
  onChangeRef.current = props.change;

  useLayoutEffect(() => {
    if (view.current?.state.sliceDoc() === props.value) return;

    const extensions = [
      BASE_EXTENSIONS,
      // Preserve CRLF line endings, which multipart bodies require.
      props.value.includes("\r\n") ? EditorState.lineSeparator.of("\r\n") : [],
      placeholder(props.placeholder ?? ""),
      EditorView.contentAttributes.of({ "aria-label": props.label, tabindex: "0" }),
      EditorView.updateListener.of(
        (update) => update.docChanged && onChangeRef.current(update.state.sliceDoc()),
      ),
    ];
    view.current ??= new EditorView({ parent: host.current?.attachShadow({ mode: "open" }) });
    view.current.setState(EditorState.create({ doc: props.value, extensions }));
  }, [props.value, props.label, props.placeholder]);

  useLayoutEffect(() => () => view.current?.destroy(), []);

  // Stop key presses in the editor from triggering the console's keyboard shortcuts.
  return <div ref={host} role="none" onKeyDown={(event) => event.stopPropagation()} />;
}
