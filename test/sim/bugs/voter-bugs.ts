/** Bugs in automatic voters: see node/core/boards/voter-policy.ts. */
import type { Bug } from './bug.ts';
import { inScenario } from './narrow.ts';

export const VOTER_BUGS: readonly Bug[] = [
{
name: "dead-voter-removed", description: "a swap removes the dead voter from the members", file: "runtime/board/automatic-voters", from: "committed.servers.map((server) => withNewRole", to: "committed.servers.filter(({ sid }) => sid !== change.demoted[0]?.sid).map((server) => withNewRole",  ...inScenario("a voter hears the others, but is not heard") },
{
name: "fewer-than-three-voters", description: "the policy shrinks to one voter", file: "core/boards/voter-policy", from: "const VOTERS_MIN = 3", to: "const VOTERS_MIN = 1", extraPatch: {file: "core/boards/voter-policy", from: "voters.length - max)", to: "voters.length - 1)"}, ...inScenario("the voters start in one rack") },
{
name: "swap-in-two-steps", description: "a swap only promotes, and passes through four voters", file: "runtime/board/automatic-voters", from: "return demoted.some(", to: "return promoted.length === 0 && demoted.some(",  ...inScenario("a voter hears the others, but is not heard") },
{
name: "staying-voters-no-quorum", description: "two of three voters are swapped at once", file: "core/boards/voter-policy", from: "!isOnlineMajority(next)", to: "false", extraPatch: {file: "core/request/prepare-reconfig", from: "!state.isQuorumSynced(verifier)", to: "false"}, ...inScenario("the voters start in one rack") },
{
name: "voter-dead-at-once", description: "a voter is replaced without the delay", file: "runtime/board/member-timers", from: "this.missingSinceMs >= this.config.delayMs", to: "this.missingSinceMs >= 0",  ...inScenario("a board flaps, each time for less than the delay") },
{
name: "delay-predates-the-leader", description: "a new leader counts the delay from before its term", file: "runtime/board/member-timers", from: "this.missingSinceMs ??= nowMs", to: "this.missingSinceMs ??= previous ? nowMs : 0",  ...inScenario("a board flaps, each time for less than the delay") },
{
name: "demotion-during-a-delay", description: "an online voter is demoted while another is missing", file: "core/boards/voter-policy", from: "voters.every(({ state }) => state !== 'missing')", to: "true",  ...inScenario("a better rack appears while a voter reboots") },
{
name: "standby-not-synchronized", description: "an observer is promoted as soon as it connects", file: "runtime/board/member-timers", from: "this.nowMs) < this.standbyMs", to: "this.nowMs) < 0",  ...inScenario("the standby lags") },
{
name: "standby-without-a-vote", description: "a wiped observer is promoted before it has its vote", file: "runtime/board/member-timers", from: "!report.voting.hasVote", to: "false", extraPatch: {file: "runtime/role-service", from: "voters.max > 0", to: "false"}, ...inScenario("the standby of an idle ensemble is wiped") },
{
name: "standby-not-probed", description: "an observer that nobody can dial is promoted", file: "runtime/board/automatic-voters", from: "member.probe = { problem,", to: "member.probe = { problem: '',",  ...inScenario("the standby is firewalled") },
{
name: "standby-with-damage", description: "an observer with damaged data is promoted", file: "runtime/board/member-timers", from: "report.dataProblem !== undefined", to: "false",  ...inScenario("the standby has damaged data") },
{
name: "ineligible-standby", description: "picket.voters.eligible=false is ignored", file: "runtime/board/voter-reports", from: "max, isEligible, hasVote", to: "max, isEligible: true, hasVote",  ...inScenario("the observers are ineligible or not upgraded") },
{
name: "outdated-standby", description: "an observer without picket.voters is promoted", file: "runtime/board/voter-reports", from: "const { max, isEligible } = config.voters;", to: "const { isEligible } = config.voters, max = 3;",  ...inScenario("the observers are ineligible or not upgraded") },
{
name: "no-pause-for-outdated-voter", description: "the voters change although one lacks picket.voters", file: "runtime/board/automatic-voters", from: "differing.length > 0", to: "false",  ...inScenario("the leader or a follower is not upgraded") },
{
name: "voters-oscillate", description: "the policy changes to a set that is only as good", file: "core/boards/voter-policy", from: "costs[each] !== current[each])", to: "costs[each] !== current[each]) ?? (promoted[0] && 'spread')",  ...inScenario("the voters start in one rack") },
{
name: "health-swap-at-once", description: "a voter is swapped as soon as it is degraded", file: "runtime/board/member-timers", from: "isSustained ? 'failing' : 'degraded'", to: "'failing'",  ...inScenario("two voters stay hot") },
{
name: "health-swap-to-unproven", description: "a hot voter is swapped for a standby that has just started", file: "core/boards/voter-policy", from: "health === 'proven'", to: "true",  ...inScenario("a voter is hot, and the standby is new") },
{
name: "health-swaps-in-a-row", description: "swaps for health have no minimum interval", file: "core/boards/voter-policy", from: "situation.maySwapForHealth &&", to: "",  ...inScenario("two voters stay hot") },
{
name: "hot-leader-demoted", description: "a degraded leader demotes itself", file: "core/boards/voter-policy", from: "demoted.some(({ sid }) => sid === situation.leaderSid)", to: "false",  ...inScenario("all voters are hot") },
];
