/** Formats rows as a table with aligned columns. */

const GAP = '  ';

/** The last column is not padded. */
export function formatTable(rows: ReadonlyArray<readonly string[]>, indent = GAP): string[] {
  const widths: number[] = [];
  for (const row of rows) {
    for (const [column, { length }] of row.slice(0, -1).entries()) {
      widths[column] = Math.max(widths[column] ?? 0, length);
    }
  }
  return rows.map((row) => {
    const cells = row.map((cell, column) => cell.padEnd(widths[column] ?? 0));
    return `${indent}${cells.join(GAP)}`.trimEnd();
  });
}
