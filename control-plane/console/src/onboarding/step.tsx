// A numbered step in the setup guide. A completed step shows a tick.
import type { ComponentChildren, JSX } from "preact";

interface SetupStepProps {
  isDone: boolean;
  title: string;
  children: ComponentChildren;
}

export const SetupStep = ({ isDone, title, children }: SetupStepProps): JSX.Element => (
  <li class={isDone ? "step ticked" : "step"}>
    <h2>
      {title}
      {isDone && <span class="unseen">, done</span>}
    </h2>
    {children}
  </li>
);
