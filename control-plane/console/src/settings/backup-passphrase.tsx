// Shows an owner the generated backup passphrase, and records their precautions for backups.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { answer, api } from "../api/client";
import { reloadMe } from "../api/me";
import type { BackupPrecaution } from "../api/types";
import { CopyableCommand } from "../parts/copyable-command";
import { Action } from "../parts/form";

export async function confirmPrecaution(precaution: BackupPrecaution): Promise<void> {
  await api.POST("/backups/confirm", { body: { precaution } });
  await reloadMe();
}

export function BackupPassphrase({ onStored }: { onStored?: () => void }): JSX.Element {
  const [passphrase, setPassphrase] = useState<string>();
  const show = async (): Promise<void> =>
    setPassphrase((await answer(api.POST("/backups/passphrase"))).passphrase);

  if (!passphrase) {
    return (
      <Action class="button small" act={show} needs="owner">
        Show backup passphrase
      </Action>
    );
  }

  const confirm = async (): Promise<void> => {
    await confirmPrecaution("passphrase");
    setPassphrase(undefined);
    onStored?.();
  };

  return (
    <div class="passphrase">
      <CopyableCommand text={passphrase} />
      <Action class="button small" act={confirm} needs="owner">
        I have stored it outside this host
      </Action>
    </div>
  );
}
