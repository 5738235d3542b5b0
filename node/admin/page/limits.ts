/** The limits of the page, for the server and the browser alike. docs/web-ui.md lists them. */
export const PAGE_LIMITS = {
  /** Changes that a peer remembers, and the memory for their paths, old data and old ACLs. */
  changesMax: 2000,
  changesBytesMax: 2 * 1024 * 1024,
  /** Warnings that a peer remembers, and as many faults and elections. */
  eventsMax: 100,
  /** Children, search results or changes in one answer. */
  rowsMax: 200,
  searchCharsMax: 200,
  /** Searches and long listings under way in one peer. */
  scansMax: 8,
  /** What one export, import or recursive delete may cover. */
  subtreeZnodesMax: 10_000,
  subtreeBytesMax: 4 * 1024 * 1024,
  /** Exports, imports and recursive deletes under way in one peer. */
  subtreesMax: 2,
  /** Znodes that one transaction of these writes. */
  batchZnodesMax: 500,
  aclEntriesMax: 1000,
  /** Paths in one live message, and how often one is sent at most. */
  marksMax: 50,
  liveEveryMs: 1000,
} as const;
