/** The example page and its scripts. bundle-example-page.js generates this module. */
export declare const EXAMPLE_FILES: readonly {
  /** Relative URL; empty for the page. */
  readonly name: string;
  readonly type: string;
  /** The gzipped content, in base64. */
  readonly gzip: string;
}[];
