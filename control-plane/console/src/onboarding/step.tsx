// One step of the guided start: its number, or a tick when it is done.
import type { ComponentChildren, JSX } from "preact";

export const Step = ({
  isDone,
  title,
  children,
}: {
  isDone: boolean;
  title: string;
  children: ComponentChildren;
}): JSX.Element => (
  <li class={isDone ? "step ticked" : "step"}>
    <h2>
      {title}
      {isDone && <span class="unseen">, done</span>}
    </h2>
    {children}
  </li>
);
