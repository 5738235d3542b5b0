/** Draws and parses steps. `restore:all@7` is a kind, its arguments, and where to interrupt it. */
import type { Prng } from '../../../node/core/prng.ts';
import * as access from './access-operations.ts';
import * as automatic from './automatic-operations.ts';
import * as boards from './board-operations.ts';
import * as data from './data-operations.ts';
import * as former from './former-operations.ts';
import * as managed from './managed-operations.ts';
import * as members from './member-operations.ts';
import * as settings from './settings-operations.ts';
import { JOIN_INTERRUPTIONS } from './setup-commands.ts';
import * as setup from './setup-operations.ts';
import { type Choice, type Operation, type Site, votersOf } from './site.ts';

/** `automatic` turns on `picket.repair` and `picket.voters`; `joined` uses `picket init` for it. */
export const MODES = ['manual', 'automatic', 'joined'] as const;
export type Mode = (typeof MODES)[number];

/** `interruptions` is about the number of file operations of the step's command. */
type Kind = readonly [operation: Operation, weight: number, interruptions?: number];

/** Operations that are seldom possible have high weights. */
export const KINDS: Readonly<Record<string, Kind>> = {
  found: [boards.found, 1],
  'found-automatic': [automatic.foundAutomatic, 1],
  add: [members.add, 3, 1],
  remove: [members.remove, 2, 1],
  replace: [members.replace, 2, 1],
  promote: [members.promote, 6, 1],
  demote: [members.demote, 1, 1],
  move: [members.move, 4, 1],
  'move-all': [members.moveAll, 1],
  backup: [data.backup, 3, 3],
  restore: [data.restore, 5, 24],
  recover: [data.recover, 2, 24],
  'bring-back': [data.bringBack, 8],
  'split-brain': [data.splitBrain, 6],
  'set-aside': [boards.setAside, 3, 10],
  wipe: [boards.wipe, 3],
  'empty-file': [boards.emptyFile, 2],
  'rotate-key': [boards.rotateKey, 2],
  block: [boards.block, 4],
  kill: [boards.kill, 2],
  'kill-all': [boards.killAll, 2],
  restart: [boards.restart, 1],
  tolerance: [boards.tolerance, 3],
  repair: [boards.repair, 3],
  'damage-running': [automatic.damageRunning, 6],
  'damage-stopped': [automatic.damageStopped, 4],
  'damage-blackout': [automatic.damageInBlackout, 3],
  'damage-down': [automatic.damageDown, 8, 30],
  'damage-majority': [automatic.damageMajority, 2],
  'found-joined': [setup.foundJoined, 1, 18],
  join: [setup.join, 16, JOIN_INTERRUPTIONS],
  'join-again': [setup.joinAgain, 2, JOIN_INTERRUPTIONS],
  'join-replace': [setup.joinReplace, 6, JOIN_INTERRUPTIONS],
  'join-undo': [setup.joinUndo, 3, JOIN_INTERRUPTIONS],
  leave: [setup.leave, 10, 24],
  'restore-init': [setup.restoreInit, 5, 24],
  'restore-managed': [managed.restoreManaged, 8, 60],
  'recover-managed': [managed.recoverManaged, 2, 24],
  image: [former.image, 3],
  'boot-image': [former.bootImage, 8],
  'init-again': [former.initAgain, 3],
  'start-left': [former.startLeft, 10],
  'safe-restart': [settings.safeRestart, 5, settings.RESTART_INTERRUPTIONS],
  'needed-restart': [settings.neededRestart, 3],
  'config-set': [settings.configSet, 5, settings.RESTART_INTERRUPTIONS + 8],
  allow: [access.allow, 8, 2],
  'user-add': [access.userAdd, 8, 2],
  'user-remove': [access.userRemove, 8, 2],
};

const ONLY_JOINED = /^(join|leave|restore-init|\w+-managed|image|boot-image|init-again|start-left)/;
/** These need hand-written files. */
const NEVER_JOINED = /^(add|replace|move|empty-file)/;

/** Manual seeds do not draw these, so that they keep finding the seeded bugs. */
const NOT_DRAWN_MANUALLY = /^(safe|needed)-restart/;

/** Most operations need three voters, so a smaller ensemble should soon grow. */
const GROWTH_WEIGHT = 16;

export function drawStep(site: Site, prng: Prng, mode: Mode): string {
  const start = mode === 'manual' ? 'found' : `found-${mode}`;
  const isSmall = votersOf(site.members).length < 3;
  const kind = prng.pick(
    Object.entries(KINDS).flatMap(([name, [, weight]]) => {
      if ((name.startsWith('found') && name !== start) || choicesOf(site, name).length === 0)
        return [];
      if (mode === 'manual' && NOT_DRAWN_MANUALLY.test(name)) return [];
      return Array<string>(name === 'add' && isSmall ? GROWTH_WEIGHT : weight).fill(name);
    }),
  );
  const step = [kind, ...prng.pick(choicesOf(site, kind)).args].join(':');
  const interruptions = KINDS[kind]?.[2];
  return interruptions && prng.oneIn(3) ? `${step}@${1 + prng.below(interruptions)}` : step;
}

/** Undefined if the step is not possible in the present state. */
export function prepareStep(site: Site, step: string): Choice | undefined {
  const [name, interruptAt] = step.split('@');
  const kind = kindOf(step);
  site.interruptAt = interruptAt === undefined ? undefined : Number(interruptAt);
  return choicesOf(site, kind).find(({ args }) => [kind, ...args].join(':') === name);
}

export function kindOf(step: string): string {
  return step.replace(/[:@].*/, '');
}

function choicesOf(site: Site, kind: string): Choice[] {
  if (kind.startsWith('found') !== (site.members.size === 0)) return [];
  if (kind.startsWith('damage') && site.votersMax === 0) return [];
  if (/^(config-|user-|allow)/.test(kind) && !site.isJoined) return [];
  if ((site.isJoined ? NEVER_JOINED : ONLY_JOINED).test(kind)) return [];
  return KINDS[kind]?.[0](site) ?? [];
}
