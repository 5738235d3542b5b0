/** The JAAS parser: Java's syntax, and errors that name the line without revealing a password. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import {
  JAAS_BYTES_MAX,
  JaasError,
  JaasFile,
  readJaasFile,
} from '../../../../node/common/config/jaas.ts';
import { Prng } from '../../../../node/core/prng.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

const MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule required';

function usersOf(text: string): Record<string, string> {
  return Object.fromEntries(new JaasFile('jaas.conf', text).users('Server'));
}

test('reads users and logins, and ignores the sections of other software', () => {
  const text = `// Comment
    Server { ${MODULE} /* user_old="x"
      */ user_bob="a//b\\"\\\\\\t\\101" "user_ann@example.org" = bare.word-1 debug=true;
      other.Module OPTIONAL user_eve="";
    };
    "Client" { ${MODULE} username="bob" password="pä$s{}"; };
    KafkaServer { com.sun.security.auth.module.Krb5LoginModule required keyTab="\${home}/k"; };`;
  assert.deepEqual(usersOf(text), { bob: 'a//b"\\\tA', 'ann@example.org': 'bare.word-1', eve: '' });
  const jaas = new JaasFile('jaas.conf', text);
  assert.deepEqual(jaas.login('Client'), { username: 'bob', password: 'pä$s{}' });
  assert.throws(() => jaas.login('Server'), /jaas.conf:2: .* needs a username and a password/);
  assert.throws(() => jaas.users('KafkaServer'), /jaas.conf:7: .*Kerberos \(Krb5LoginModule\)/);
  assert.throws(() => jaas.users('QuorumServer'), /has no section QuorumServer/);
  assert.equal(new JaasFile('jaas.conf', '').has('Server'), false);
});

test('common mistakes are explained with their line', () => {
  for (const [rest, message] of [
    ['user_a="x"\n};', /:3: expected another option, or ; after the last one/],
    ['user_a="x";\nuser_b="y";\n};', /:3: .*only its last option ends with ;/],
    ['user_a="x";\n}\n', /:3: expected ; after the }/],
    ['user_a="x";', /:2: expected a login module, or the }/],
    ['user_a="x;\n};', /:2: a double quote is not closed/],
    ['user_a=“x”;};', /:2: .*straight double quotes/],
    ['# user_a="x"\n;};', /:2: .*start comments with \/\//],
    ['/* user_a="x";};', /:2: this comment is not closed/],
    [`user_a="\${secret}";};`, /:2: .*cannot expand/],
    [';};\nServer {};', /:3: .*already defined on line 1/],
  ] as const) {
    assert.throws(() => usersOf(`Server { ${MODULE}\n${rest}`), message);
  }
});

test('a file may be UTF-16 with CRLF, and has a size limit', () => {
  const dir = tempDir();
  const file = path.join(dir, 'jaas.conf');
  assert.throws(() => readJaasFile(file), { name: 'JaasError', code: 'ENOENT' });
  fs.writeFileSync(file, `\ufeffServer {\r\n${MODULE}\r\nuser_a="é";\r\n};\r\n`, 'utf16le');
  assert.equal(readJaasFile(file).users('Server').get('a'), 'é');
  fs.writeFileSync(file, ' '.repeat(JAAS_BYTES_MAX + 1));
  assert.throws(() => readJaasFile(file), /larger than 262144 bytes/);
  for (const filler of ['"', '\\"', '/*', 'a']) {
    assert.throws(() => usersOf(`"${filler.repeat(JAAS_BYTES_MAX / 2 - 1)}`), JaasError);
  }
});

test('any users survive a round trip, and no error in a damaged file shows a password', () => {
  for (let seed = 1; seed <= 500; seed++) {
    const prng = new Prng(seed);
    const noise = () =>
      Array.from({ length: prng.below(6) }, () => prng.pick([...'a1 "\\/*;={}#é€'])).join('');
    const gap = () => prng.pick([' ', '\n', '\t', ' // "c;\n', ' /* };\n */']);
    const quote = (text: string) => `"${text.replace(/["\\]/g, '\\$&')}"`;
    const users = Object.fromEntries([1, 2, 3].map((n) => [n + noise(), `${noise()}SECRET`]));
    const options = Object.entries(users).flatMap(([name, password]) => {
      return [quote(`user_${name}`), '=', quote(password)];
    });
    const text = ['Server', '{', MODULE, ...options, ';', '}', ';']
      .map((it) => it + gap())
      .join('');
    assert.deepEqual(usersOf(text), users, `seed ${seed}`);

    // Damage at a = or a quote is the most likely to put a password in the wrong place.
    const at = prng.oneIn(2) ? prng.below(text.length) : text.lastIndexOf(prng.pick([...'="']));
    try {
      usersOf(text.slice(0, at) + noise() + text.slice(at + prng.below(4)));
    } catch (error) {
      assert.ok(error instanceof JaasError, `seed ${seed}: ${error}`);
      assert.match(error.message, /^jaas.conf(:\d+: | has no section)/, `seed ${seed}`);
      assert.doesNotMatch(error.message, /SECRET/, `seed ${seed}`);
    }
  }
});
