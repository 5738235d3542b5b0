/** Editing the users of a hand-written JAAS file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JaasFile } from '../../../../node/common/config/jaas.ts';
import { LOGIN_MODULE } from '../../../helpers/clients/login-client.ts';

const edit = (text: string, user: string, password: string | null): string =>
  new JaasFile('jaas.conf', text).withUser('Server', user, password);
const usersOf = (text: string) =>
  Object.fromEntries(new JaasFile('jaas.conf', text).users('Server'));

const FILE = [
  '\ufeff/* user_old="x" */',
  'Server {',
  `  ${LOGIN_MODULE} // who may log in`,
  '    user_ana="first" // the kitchen',
  '    user_ana=second;',
  '};',
  `Client { ${LOGIN_MODULE} username="ana" password="second"; };`,
].join('\r\n');

test('adding and removing a user restores the file, whatever the name and password', () => {
  for (const user of ['bob', 'bob@example.com'])
    for (const password of ['plain', 'a"b\\n\\', "$& $' grüne Tür // ;"]) {
      const added = edit(FILE, user, password);
      assert.deepEqual(usersOf(added), { ana: 'second', [user]: password });
      assert.doesNotMatch(added, /[^\r]\n/);
      assert.equal(edit(added, user, null), FILE);
    }
});

test('a repeated user is changed or removed everywhere, and comments stay', () => {
  assert.equal(edit(FILE, 'ana', 'new'), FILE.replace(/(?<=user_ana=)"?\w+"?/g, '"new"'));
  const removed = edit(FILE, 'ana', null);
  assert.deepEqual(usersOf(removed), {});
  assert.match(removed, /who may log in.*the kitchen.*password="second"/s);
});

test('a missing section or module is added', () => {
  for (const text of ['', '// no newline', 'Server {};', 'Server { Other required a=b; };'])
    assert.deepEqual(usersOf(edit(text, 'bob', 'x')), { bob: 'x' });
});
