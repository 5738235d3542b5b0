"""Reads the files that people write as the peer does, however their editor saved them."""
import re
from typing import Optional

_PLAIN = str.maketrans({
    **dict.fromkeys('\u2010\u2011\u2012\u2013\u2014\u2015\u2212\x96\x97', '-'),
    **dict.fromkeys('\xad\u200b\u200e\u200f\u2060\ufeff'),
    **{chr(full_width): chr(full_width - 0xfee0) for full_width in range(0xff01, 0xff5f)},
})


def decode(data: bytes) -> str:
    """UTF-16 or UTF-8 where the bytes are that, else Latin-1."""
    try:
        text = data.decode(_utf16_of(data) or 'utf-8')
    except UnicodeDecodeError:
        text = data.removeprefix(b'\xef\xbb\xbf').decode('latin-1')
    return re.sub('(?m)^\ufeff+', '', re.sub(r'\r\n?', '\n', text))


def plain(text: str) -> str:
    """Without typographic dashes and invisible characters: for keys, hosts and numbers."""
    return text.translate(_PLAIN)


def sid_in(myid: bytes) -> Optional[int]:
    lines = (line.strip() for line in plain(decode(myid)).split('\n'))
    first = next((line for line in lines if line[:1] not in ('', '#')), '').strip('"\'')
    return int(first) if re.fullmatch(r'\+?[0-9]+', first) else None


def copy_of_key(key: str) -> str:
    """What to write so that a peer of any version reads the same secret as from `key`."""
    first = key.partition('\n')[0].removesuffix('\r')
    # UTF-16 and binary files must not be cut, nor one whose first line is blank.
    return f'{first}\n' if first.strip() and first.isprintable() else key


def _utf16_of(data: bytes) -> Optional[str]:
    """Without a mark, UTF-16 shows by the zero that is one half of every ASCII character."""
    if data[:2] in (b'\xff\xfe', b'\xfe\xff'):
        return 'utf-16'
    balance = data[1::2].count(0) - data[::2].count(0)
    if abs(balance) <= len(data) / 4:
        return None
    return 'utf-16-le' if balance > 0 else 'utf-16-be'
