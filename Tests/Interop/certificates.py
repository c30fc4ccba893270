"""Certificates of an authority, and tokens of an identity provider, that live as long as a test; made by OpenSSL."""
import base64
import json
import pathlib
import subprocess
import tempfile
import time


def openssl(*arguments):
    subprocess.run(["openssl", *map(str, arguments)], check=True, capture_output=True)


class Authority:
    def __init__(self, directory=None):
        self.directory = pathlib.Path(directory or tempfile.mkdtemp(prefix="authority-"))
        self.key, self.certificate = self.directory / "authority.key", self.directory / "authority.pem"
        openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", self.key,
                "-out", self.certificate, "-days", 2, "-subj", "/CN=Authority")

    def issue(self, name, subject, hosts="DNS:localhost,IP:127.0.0.1", days=2, rsa_bits=None):
        """A PEM file with a private key, its certificate and the authority's."""
        key, request, signed = (self.directory / f"{name}.{kind}" for kind in ("key", "csr", "crt"))
        extension = self.directory / f"{name}.ext"
        extension.write_text(f"subjectAltName={hosts}\n")
        kind = [f"rsa:{rsa_bits}"] if rsa_bits else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        openssl("req", "-newkey", *kind, "-nodes", "-keyout", key, "-out", request, "-utf8", "-subj", subject)
        openssl("x509", "-req", "-in", request, "-CA", self.certificate, "-CAkey", self.key, "-CAcreateserial",
                "-out", signed, "-days", days, "-extfile", extension)
        whole = self.directory / f"{name}.pem"
        whole.write_text(key.read_text() + signed.read_text() + self.certificate.read_text())
        return whole


def encode(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class Issuer:
    """An identity provider: signs tokens, and shows its keys in a file."""

    def __init__(self, directory, name="https://example.org/"):
        self.key, self.keys, self.name = directory / "issuer.key", directory / "keys.json", name
        openssl("genrsa", "-out", self.key, 2048)
        modulus = subprocess.run(["openssl", "rsa", "-in", self.key, "-noout", "-modulus"], check=True,
                                 capture_output=True, text=True).stdout.strip().split("=")[1]
        self.keys.write_text(json.dumps({"keys": [
            {"kty": "oct", "kid": "other", "k": "AAAA"},
            {"kty": "RSA", "kid": "one", "use": "sig", "e": "AQAB", "n": encode(bytes.fromhex(modulus))}]}))

    def token(self, user, header=None, key=None, **claims):
        """A token for a user, good for an hour unless the claims say otherwise; None leaves one out."""
        now = int(time.time())
        claims = {"sub": user, "iss": self.name, "aud": "broker", "iat": now, "exp": now + 3600, **claims}
        parts = [header or {"alg": "RS256", "kid": "one"}, {k: v for k, v in claims.items() if v is not None}]
        text = ".".join(encode(json.dumps(part).encode()) for part in parts)
        signature = subprocess.run(["openssl", "dgst", "-sha256", "-sign", str(key or self.key)], input=text.encode(),
                                   check=True, capture_output=True).stdout
        return f"{text}.{encode(signature)}"
