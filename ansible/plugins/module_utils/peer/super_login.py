"""The super user's login, which `picket members` needs. Only root may read its file."""
import base64
import hashlib
import os
import re
from typing import Optional

from .. import written_text
from . import places, system

DIGEST = 'DigestAuthenticationProvider.superDigest'
ALGORITHM = 'DigestAuthenticationProvider.digestAlg'
# A server reads the digest under each of these keys.
DIGEST_KEYS = (DIGEST, f'zookeeper.{DIGEST}', 'superDigest', 'zookeeper.superDigest')


def parse(text: str) -> str:
    """`USER:PASSWORD`, from the variable or from a file that may have been edited."""
    login = written_text.decode_secret(os.fsencode(text)).strip()
    if not (re.fullmatch('[^:]+:.+', login) and login.isprintable()):
        raise system.Failure(f'picket_super_login, and {places.SUPER_LOGIN} on the boards, must '
                             'be USER:PASSWORD on one line')
    return login


def digest_settings(login: str, settings: dict[str, str]) -> dict[str, str]:
    """What zoo.cfg needs, besides `settings`, to make `login` the super user."""
    digest = _digest_of(login, settings.get(ALGORITHM) or settings.get(f'zookeeper.{ALGORITHM}'))
    own = {settings[key] for key in DIGEST_KEYS if settings.get(key)}
    if own - {digest}:
        raise system.Failure(
            'zoo.cfg or picket_settings has its own superDigest, and a server has only one super '
            'user: set picket_super_login to its USER:PASSWORD, or remove the key'
        )
    return {} if own else {DIGEST: digest}


def _digest_of(login: str, algorithm: Optional[str]) -> str:
    name = (algorithm or 'SHA1').lower().replace('sha-', 'sha').replace('-', '_').replace('/', '_')
    try:
        hashed = hashlib.new('sha1' if name == 'sha' else name, login.encode())
    except ValueError:
        raise system.Failure(f'{ALGORITHM} is {algorithm}: use one such as SHA-256') from None
    return f'{login.partition(":")[0]}:{base64.b64encode(hashed.digest()).decode()}'
