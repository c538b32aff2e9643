// Shown instead of the console until the user sets up the 2FA that their organisation requires.
import type { JSX } from "preact";
import { signOut } from "../api/client";
import { reloadMe } from "../api/me";
import type { Me } from "../api/types";
import { SecondFactor } from "../parts/account";
import { Action } from "../parts/form";

export const TwoFactorSetup = ({ me }: { me: Me }): JSX.Element => (
  <main class="entrance">
    <div class="card">
      <h1>Your organisation requires 2FA</h1>
      <SecondFactor me={me} reload={reloadMe} />
      {me.must_set_up_second_factor ? (
        <p>
          <Action class="link" act={signOut}>
            Sign out
          </Action>
        </p>
      ) : (
        <button type="button" class="button main" onClick={() => location.reload()}>
          Continue
        </button>
      )}
    </div>
  </main>
);
