/** Bugs in the repair at startup: see node/runtime/repair/startup-repair.ts. */
import type { Bug } from './bug.ts';
import { inScenario } from './narrow.ts';

const IN_TEST = { seedsMax: 0, test: 'unit/runtime/repair.slow' };

export const REPAIR_BUGS: readonly Bug[] = [
{
name: "repair-without-a-leader", description: "any response permits a repair", file: "runtime/repair/leader-search", from: "repair.isGranted &&", to: "",  ...inScenario("the only two boards with a write are damaged") },
{
name: "repair-on-dead-links", description: "a leader permits a repair without hearing from its followers", file: "runtime/repair/repair-grants", from: "this.step({ type: 'sync', token: this.lastToken })", to: "this.syncDone(this.lastToken)",  ...inScenario("both followers are damaged at once") },
{
name: "damaged-server-votes", description: "a damaged server keeps its vote with an empty history", file: "runtime/peer-parts", from: "entries: [], hasVote: false", to: "entries: [], hasVote: true",  ...inScenario("each board is damaged in turn") },
{
name: "older-snapshot-not-tried", description: "a server gives up its data although it could start", file: "log/journal/replay", from: "damaged.push(error.message);", to: "throw error;",  ...inScenario("the newest snapshot is damaged") },
{
name: "repair-not-recorded", description: "the files are moved without a record", file: "replica/repair/repair-steps", from: "writeRepairRecord(disk, dirs,", to: "void (disk, dirs,",  ...inScenario("each board is damaged in turn") },
{
name: "repair-record-removed-early", description: "the record is removed before the vote is regained", file: "runtime/peer-runtime", from: "!this.repair.isActive || !this.zab.history.hasVote", to: "!this.repair.isActive",  ...inScenario("each board is damaged in turn") },
{
name: "repairing-server-founds", description: "initialize and db.autocreate apply during a repair", file: "replica/start-decision", from: "if (state.isRepairing)", to: "if (false)",  ...inScenario("the power fails during a repair", 20) },
{
name: "repair-moves-twice", description: "after a power cut, the new journal is set aside over the damaged one", file: "replica/repair/repair-steps", from: "writeRepairFence(disk, snapshots, 'moved');", to: "",  ...inScenario("the power fails during a repair", 20) },
{
name: "damaged-files-deleted", description: "a repair keeps no evidence", file: "replica/repair/repair-steps", from: "disk.renameSync(file,", to: "disk.removeSync(file,",  ...inScenario("each board is damaged in turn") },
{
name: "damaged-files-pile-up", description: "the files of earlier repairs are never deleted", file: "replica/repair/repair-steps", from: "of listDamagedFiles(disk, dirs)", to: "of []",  ...inScenario("a card keeps failing") },
{
name: "endless-repairs", description: "a dying card is repaired again and again", file: "replica/repair/damage-survey", from: ">= REPAIRS_MAX", to: ">= Infinity",  ...inScenario("a card keeps failing") },
{
name: "repair-forgets-the-members", description: "the members in the record are ignored", file: "replica/start-state", from: "newestMembers(members, record)", to: "members",  ...IN_TEST },
{
name: "foreign-data-repaired", description: "another ensemble's leader may permit a repair", file: "runtime/repair/leader-search", from: "ensemble.id !== zab.ensembleId?.id", to: "false", extraPatch: {file: "runtime/repair/repair-grants", from: "ensemble.id === zab.ensembleId?.id", to: "true"}, ...IN_TEST },
{
name: "newer-format-repaired", description: "a newer version's journal is taken for damage", file: "replica/repair/damage-survey", from: "> SEGMENT_VERSION_WITH_MEMBERS", to: "> Infinity",  ...IN_TEST },
{
name: "missing-mount-repaired", description: "an unmounted snapshot directory is taken for damage", file: "replica/repair/damage-survey", from: "!disk.listSync(snapshots).some(isHighWaterMarkFile)", to: "false",  ...IN_TEST },
{
name: "standalone-server-repaired", description: "a standalone server waits for a repair", file: "replica/repair/damage-survey", from: "config.mode === 'standalone'", to: "false",  ...IN_TEST },
];
