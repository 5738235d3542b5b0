/** Ties the page into the peer, at the first request for it. */
import type { ChangeMemory } from '../admin/page/memory/change-memory.ts';
import type { Site } from '../http/http-service.ts';
import type { HttpParts } from './http-ports.ts';

export async function openPage(
  parts: HttpParts & { readonly changes: ChangeMemory },
): Promise<Site> {
  const { Page } = await import('../admin/page/page.ts');
  return new Page({ ...parts, inner: await parts.runtime.openInner() });
}
