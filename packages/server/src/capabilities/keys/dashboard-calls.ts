/** The undo of keys. The other calls about keys are the dashboard's own. */
import type { DashboardPart } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { undoInPage } from '../../services/undo/undo-in-page.ts';
import { undoKeys } from './undo-keys.ts';

export function dashboardPart(host: Host): DashboardPart {
  const [keysUndoPreview, keysUndo] = undoInPage(host, () => undoKeys);
  return { calls: { keysUndoPreview, keysUndo } };
}
