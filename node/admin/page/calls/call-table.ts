/** The routes under `api/`, by name and method. docs/web-ui-api.md describes each. */
import { HttpError } from '../../../http/http-error.ts';
import type { Me } from '../answers.ts';
import { boardsOf } from '../looking/boards.ts';
import type { Call } from './call.ts';
import { getChange, getChanges, undo } from './changes.ts';
import { countSubtree, deleteSubtree } from './delete.ts';
import { getChildren, getSearch, getZnode } from './read.ts';
import { exportSubtree, importSubtree } from './transfer.ts';
import { createZnode, setAcl, setData } from './write.ts';

/** A handler's result is sent as JSON. Every method except GET requires a login. */
type CallTable = Readonly<Record<string, Readonly<Record<string, (call: Call) => unknown>>>>;

export const CALLS: CallTable = {
  me: { GET: getMe },
  boards: { GET: ({ page }) => boardsOf(page.runtime, page.view()) },
  events: { GET: ({ page }) => ({ events: page.events.newestFirst() }) },
  live: { GET: openStream },
  znode: { GET: getZnode, PUT: createZnode },
  children: { GET: getChildren },
  search: { GET: getSearch },
  data: { PUT: setData },
  acl: { PUT: setAcl },
  count: { GET: countSubtree },
  subtree: { GET: exportSubtree, PUT: importSubtree, DELETE: deleteSubtree },
  changes: { GET: getChanges },
  change: { GET: getChange },
  undo: { PUT: undo },
  registry: { GET: followRegistry },
};

function getMe({ caller, page }: Call): Me {
  return { user: caller.user, isWritable: page.runtime.config.http.admin?.page !== 'read' };
}

/** An invalid path is treated as a missing znode, so the stream still delivers board state. */
function openStream({ exchange, page, rights, query }: Call): void {
  page.live.add(exchange.events(), rights, query.get('path') || null);
}

/** Replaces the registry's 413 message, whose advice does not apply to the web UI. */
async function followRegistry({ page, exchange }: Call): Promise<void> {
  try {
    await page.registry.live(exchange);
  } catch (error) {
    if (!(error instanceof HttpError) || error.status !== 413) throw error;
    throw new HttpError(413, 'The registry is too large to show; open /ISoS in the Tree tab.');
  }
}
