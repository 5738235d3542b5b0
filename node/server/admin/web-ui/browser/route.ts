/** Hash routing (`#/VIEW/PATH?SEARCH`), which works under any proxy path and with bookmarks. */
import { signal } from '@preact/signals';

export interface Route {
  readonly view: string;
  readonly path: string;
  readonly search: string;
}

export const route = signal(currentRoute());
addEventListener('hashchange', () => {
  route.value = currentRoute();
});

export function linkTo(view: string, path = '/', search = ''): string {
  const names = path === '/' ? '' : path.split('/').map(encodeURIComponent).join('/');
  return `#/${view}${names}${search === '' ? '' : `?${encodeURIComponent(search)}`}`;
}

function currentRoute(): Route {
  const [, view = '', path = '', search = ''] = /^#\/(\w*)([^?]*)\??(.*)/.exec(location.hash) ?? [];
  return { view, path: tryDecode(path).replace(/\/$/, '') || '/', search: tryDecode(search) };
}

function tryDecode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // Keep the text as is: a manually typed URL can contain a bare percent sign.
    return text;
  }
}
