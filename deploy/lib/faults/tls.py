"""The TLS settings of the tools' connections, from the environment. The `nats` tool reads the NATS_ variables too."""

import functools
import os
import ssl

from .text import Problem, plain

NEEDS_CERTIFICATE = "it requires a client certificate: set NATS_CERT and NATS_KEY"


def comes_first() -> bool:
    """Whether the handshake precedes the server's INFO."""
    return os.environ.get("TROUPE_TLS_FIRST", "").lower() not in ("", "0", "false", "no", "off")


def has_certificate() -> bool:
    return bool(os.environ.get("NATS_CERT"))


@functools.cache
def context() -> ssl.SSLContext:
    """Made at the first TLS connection, so the variables cannot disturb a cluster without TLS."""
    made = ssl.create_default_context()  # SSL_CERT_FILE replaces the system's authorities
    # Python 3.13 would refuse certificates that NATS clients accept, such as a CA's without keyUsage.
    made.verify_flags &= ~ssl.VERIFY_X509_STRICT
    try:
        if authority := os.environ.get("NATS_CA"):
            made.load_verify_locations(authority)
    except OSError as e:
        raise Problem(f"NATS_CA has to name a PEM file of CA certificates: {plain(str(e))}") from None
    try:
        if has_certificate():
            # Without a password, OpenSSL would prompt for one.
            made.load_cert_chain(os.environ["NATS_CERT"], os.environ.get("NATS_KEY") or None, password="")
    except OSError as e:
        raise Problem(f"NATS_CERT and NATS_KEY have to name the PEM files of a certificate and its unencrypted key: {plain(str(e))}") from None
    return made
