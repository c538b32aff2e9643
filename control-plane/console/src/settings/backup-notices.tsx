// The notices about backups at the top of a page.
import type { JSX } from "preact";
import { me } from "../api/me";
import { lazy } from "../parts/lazy";
import { path } from "../routes";

const BackupPassphrase = lazy(async () => (await import("./backup-passphrase")).BackupPassphrase);

/** The dashboard and the setup guide. Other pages would only repeat the request. */
const PASSPHRASE_PAGES = ["/", "/start"];

export function BackupNotices(): JSX.Element | null {
  if (me.value?.drill) {
    return (
      <p class="silence" role="status">
        This is a restore drill. It shows the data in the backup, but runs no checks and sends no
        notifications.
      </p>
    );
  }
  if (!me.value?.must_store_backup_passphrase || !PASSPHRASE_PAGES.includes(path.value))
    return null;

  return (
    <aside class="backup-notice" aria-label="Backup passphrase">
      <p>
        If you lose this host, you need the passphrase of its daily backups. Store it elsewhere,
        such as in your password manager.
      </p>
      <BackupPassphrase />
    </aside>
  );
}
