"""ML-DSA (FIPS 204) and its nkeys on the standard library alone, so that OpenSSL does not judge its own signatures.

Only for tests: it is slow, and its time depends on the key.
"""

import base64
import functools
import hashlib
import itertools
import os
from typing import NamedTuple

from .nkeys import Key, _text, base64url

Q, DROPPED_BITS = 8380417, 13
ZETAS = [pow(1753, int(f"{i:08b}"[::-1], 2), Q) for i in range(256)]


class Parameters(NamedTuple):
    header: int  # the third byte of an nkey
    rows: int
    columns: int
    eta: int
    tau: int
    gamma1: int
    gamma2: int
    omega: int
    hash_bytes: int  # of the commitment, and of an nkey's ID


SETS = {"ML-DSA-44": Parameters(0xA0, 4, 4, 2, 39, 1 << 17, (Q - 1) // 88, 80, 32),
        "ML-DSA-65": Parameters(0xB0, 6, 5, 4, 49, 1 << 19, (Q - 1) // 32, 55, 48),
        "ML-DSA-87": Parameters(0xD0, 8, 7, 2, 60, 1 << 19, (Q - 1) // 32, 75, 64)}


def _shake(data, size):
    return hashlib.shake_256(data).digest(size)


def _pack(vector, bits):
    return b"".join(sum(x << bits * i for i, x in enumerate(poly)).to_bytes(32 * bits, "little") for poly in vector)


def _unpack(data, bits):
    numbers = (int.from_bytes(data[at:at + 32 * bits], "little") for at in range(0, len(data), 32 * bits))
    return [[n >> bits * i & (1 << bits) - 1 for i in range(256)] for n in numbers]


def _ntt(poly):
    w, zetas = list(poly), iter(ZETAS[1:])
    for half in (128, 64, 32, 16, 8, 4, 2, 1):
        for start in range(0, 256, 2 * half):
            zeta = next(zetas)
            for j in range(start, start + half):
                t = zeta * w[j + half] % Q
                w[j], w[j + half] = w[j] + t, w[j] - t
    return w


def _inverse(poly):
    """With coefficients around 0."""
    w, zetas, scale = list(poly), reversed(ZETAS), pow(256, -1, Q)
    for half in (1, 2, 4, 8, 16, 32, 64, 128):
        for start in range(0, 256, 2 * half):
            zeta = next(zetas)
            for j in range(start, start + half):
                w[j], w[j + half] = w[j] + w[j + half], zeta * (w[j + half] - w[j]) % Q
    return [(x * scale + Q // 2) % Q - Q // 2 for x in w]


def _each(function, *vectors):
    return [list(map(function, *polys, strict=True)) for polys in zip(*vectors, strict=True)]


def _norm(vector):
    return max(abs(x) for poly in vector for x in poly)


@functools.lru_cache(maxsize=32)
def _matrix(p, rho):
    def entry(row, column):
        stream = hashlib.shake_128(rho + bytes([column, row])).digest(900)
        return [x for at in range(0, 900, 3) if (x := int.from_bytes(stream[at:at + 3], "little") & 0x7FFFFF) < Q][:256]

    return [[entry(row, column) for column in range(p.columns)] for row in range(p.rows)]


def _apply(p, public, vector):
    transformed = [_ntt(poly) for poly in vector]
    return [_inverse(map(sum, zip(*_each(int.__mul__, row, transformed), strict=True))) for row in _matrix(p, public[:32])]


def _scaled(challenge, vector):
    return [_inverse(map(int.__mul__, challenge, _ntt(poly), strict=True)) for poly in vector]


def _split(r, half):
    """(high, low) with r = high * 2 * half + low."""
    low = (r % Q + half - 1) % (2 * half) - half + 1
    return (r % Q - low) // (2 * half), low


def _decompose(p, r):
    high, low = _split(r, p.gamma2)
    return (0, low - 1) if high * 2 * p.gamma2 == Q - 1 else (high, low)


def _commitment(p, public, message, context, high):
    digest = _shake(_shake(public, 64) + bytes([0, len(context)]) + context + message, 64)
    return _shake(digest + _pack(high, ((Q - 1) // (2 * p.gamma2) - 1).bit_length()), p.hash_bytes)


def _challenge(p, commitment):
    stream, c = _shake(commitment, 512), [0] * 256
    signs, places = int.from_bytes(stream[:8], "little"), iter(stream[8:])
    for count, i in enumerate(range(256 - p.tau, 256)):
        j = next(x for x in places if x <= i)
        c[i] = c[j]
        c[j] = -1 if signs >> count & 1 else 1
    return _ntt(c)


def _raw(public):
    return base64.b32decode(public + "=" * (-len(public) % 8))[:-2]


def _parameters(raw):
    return next(p for p in SETS.values() if p.header == raw[2])


def id_of(public):
    raw = _raw(public)
    return _text(raw[:2] + bytes([raw[2] + 8]) + hashlib.new(f"sha{8 * _parameters(raw).hash_bytes}", raw).digest())


def verify(public, message, signature, context=""):
    """All are texts: an nkey, and the signature in base64url."""
    p, key, raw = _parameters(_raw(public)), _raw(public)[3:], base64.urlsafe_b64decode(signature + "==")
    commitment, hints = raw[:p.hash_bytes], raw[-p.omega - p.rows:]
    z = _each(lambda x: p.gamma1 - x, _unpack(raw[p.hash_bytes:-len(hints)], p.gamma1.bit_length()))
    t = _each(lambda x: x << DROPPED_BITS, _unpack(key[32:], 10))
    marks = [[i in hints[start:end] for i in range(256)] for start, end in itertools.pairwise([0, *hints[p.omega:]])]

    def corrected(az, ct, mark):
        high, low = _decompose(p, az - ct)
        return (high + mark * (1 if low > 0 else -1)) % ((Q - 1) // (2 * p.gamma2))

    high = _each(corrected, _apply(p, key, z), _scaled(_challenge(p, commitment), t), marks)
    return _norm(z) < p.gamma1 - p.tau * p.eta and commitment == _commitment(p, key, message.encode(), context.encode(), high)


class MlDsaKey(Key):
    """`public`, `id` and `seed` are its texts."""

    def __init__(self, role, algorithm="ML-DSA-44", seed=None):
        self.algorithm, p, seed = algorithm, SETS[algorithm], seed or os.urandom(32)
        expanded = _shake(seed + bytes([p.rows, p.columns]), 96)

        def short(number):
            nibbles = (x for byte in _shake(expanded[32:] + bytes([number, 0]), 512) for x in (byte & 15, byte >> 4))
            return [p.eta - x % (2 * p.eta + 1) for x in nibbles if x < (15 if p.eta == 2 else 9)][:256]

        secret = [short(number) for number in range(p.columns + p.rows)]
        self._s1, self._s2 = secret[:p.columns], secret[p.columns:]
        t = _each(lambda a, b: _split(a + b, 1 << DROPPED_BITS - 1), _apply(p, expanded, self._s1), self._s2)
        self._t0, self._key = _each(lambda x: x[1], t), expanded[:32] + _pack(_each(lambda x: x[0], t), 10)
        self.public = _text(bytes([role + 3, 0xE1, p.header]) + self._key)
        self.seed = _text(base64.b32decode(f"S{self.public[:4]}AAA")[:4] + seed)

    @property
    def id(self):
        return id_of(self.public)

    def sign(self, message, context=""):
        p = SETS[self.algorithm]
        bits, beta = p.gamma1.bit_length(), p.tau * p.eta
        while True:
            y = _each(lambda x: p.gamma1 - x, _unpack(os.urandom(32 * bits * p.columns), bits))
            w = _apply(p, self._key, y)
            commitment = _commitment(p, self._key, message.encode(), context.encode(), _each(lambda x: _decompose(p, x)[0], w))
            c = _challenge(p, commitment)
            z, r = _each(int.__add__, y, _scaled(c, self._s1)), _each(int.__sub__, w, _scaled(c, self._s2))
            if _norm(z) >= p.gamma1 - beta or _norm(_each(lambda x: _decompose(p, x)[1], r)) >= p.gamma2 - beta:
                continue
            ct0 = _scaled(c, self._t0)
            marks = _each(lambda a, b: _decompose(p, a)[0] != _decompose(p, a + b)[0], r, ct0)
            places = bytes(i for row in marks for i, mark in enumerate(row) if mark)
            if _norm(ct0) < p.gamma2 and len(places) <= p.omega:
                hints = places.ljust(p.omega, b"\0") + bytes(itertools.accumulate(map(sum, marks)))
                return commitment + _pack(_each(lambda x: p.gamma1 - x, z), bits) + hints

    def sign_text(self, message, context=""):
        return base64url(self.sign(message, context))
