/**
 * The `expect` commands of transcripts. They are checked independently of the trace, so a
 * regenerated transcript cannot silently record a bug as correct.
 */
import assert from 'node:assert/strict';
import type { HistoryEntry } from '../../../node/core/zab/history.ts';
import type { ZabLab } from './zab-lab.ts';
import { entriesText, entryText, zxidText } from './zab-text.ts';

type Expectation = (lab: ZabLab, expected: string) => void;

const EXPECTATIONS: Readonly<Record<string, Expectation>> = {
  'one history': assertOneHistory,
  'two histories': (lab) => assert.notDeepEqual(lab.violations, []),
  leader: (lab, expected) => assert.equal(formatSidsWithRole(lab, 'leading'), expected),
  followers: (lab, expected) => assert.equal(formatSidsWithRole(lab, 'following'), expected),
  observers: (lab, expected) => assert.equal(formatSidsWithRole(lab, 'observing'), expected),
  acknowledged: (lab, expected) => assert.equal(formatEntries(lab.acknowledged), expected),
  lost: (lab, expected) => assert.equal(formatEntries(findLostWrites(lab)), expected),
  tree: (lab, expected) => {
    const [sids = '', tree = ''] = expected.split(' = ');
    for (const sid of parseSids(sids))
      assert.equal(formatEntries(lab.node(sid).tree), tree, `peer ${sid}`);
  },
  epoch: (lab, expected) => {
    const [sid = '', epoch = ''] = expected.split(' = ');
    assert.equal(lab.node(Number(sid)).peer?.epoch, Number(epoch));
  },
  last: (lab, expected) => {
    const [sids = '', last = ''] = expected.split(' = ');
    for (const sid of parseSids(sids)) {
      assert.equal(zxidText(lab.node(sid).peer?.history.last ?? -1), last, `peer ${sid}`);
    }
  },
  halted: (lab, expected) => {
    const [sid = '', cause = ''] = expected.split(' = ');
    assert.equal(lab.node(Number(sid)).halted, cause);
  },
};

export function expectThat(lab: ZabLab, args: string): void {
  for (const [subject, check] of Object.entries(EXPECTATIONS)) {
    if (args !== subject && !args.startsWith(`${subject} `)) continue;
    check(lab, args.slice(subject.length + 1));
    return;
  }
  assert.fail(`unknown expectation "${args}"`);
}

export function parseSids(text: string): number[] {
  return text
    .split(/[ ,]+/)
    .filter((word) => word !== '')
    .map(Number);
}

/** No peers applied different transactions, all serving trees are equal, and nothing is lost. */
function assertOneHistory(lab: ZabLab): void {
  assert.deepEqual(lab.violations, []);
  const trees = new Set(servingTrees(lab).map((tree) => formatEntries(tree)));
  assert.equal(trees.size, 1, `trees: ${[...trees].join(' / ')}`);
  assert.equal(formatEntries(findLostWrites(lab)), 'nothing');
}

function servingTrees(lab: ZabLab): HistoryEntry[][] {
  const serving = [...lab.nodes.values()].filter((node) => node.peer?.isServing === true);
  return serving.map((node) => node.tree);
}

/** Acknowledged transactions that are missing from the tree of a serving peer. */
function findLostWrites(lab: ZabLab): HistoryEntry[] {
  const trees = servingTrees(lab).map((tree) => new Set(tree.map(entryText)));
  return lab.acknowledged.filter((entry) => trees.some((tree) => !tree.has(entryText(entry))));
}

function formatSidsWithRole(lab: ZabLab, role: string): string {
  const nodes = [...lab.nodes.values()].filter((node) => node.peer !== null && node.role === role);
  return nodes.map((node) => node.sid).join(', ') || 'none';
}

function formatEntries(list: readonly HistoryEntry[]): string {
  return entriesText(list) || 'nothing';
}
