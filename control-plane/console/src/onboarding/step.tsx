// A numbered step in the setup guide, which shows a tick when complete.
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
