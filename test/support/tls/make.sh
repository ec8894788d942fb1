#!/bin/sh
# Generates the certificates for the TLS tests: `sh test/support/tls/make.sh`.
# They are valid from 2020 to 2120, regardless of this machine's clock.
# The CA's key is discarded. "untrusted" is self-signed.
set -eu
cd "$(dirname "$0")"
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
: > "$WORK/index"
cat > "$WORK/ca.cnf" <<CONF
[ca]
default_ca = tests
[tests]
database = $WORK/index
new_certs_dir = $WORK
serial = $WORK/serial
rand_serial = yes
default_md = sha256
default_startdate = 20200101000000Z
default_enddate = 21200101000000Z
policy = any
unique_subject = no
[any]
commonName = supplied
[authority]
basicConstraints = critical,CA:TRUE
keyUsage = critical,keyCertSign,cRLSign
[server]
subjectAltName = DNS:localhost,IP:127.0.0.1
extendedKeyUsage = serverAuth,clientAuth
[client]
extendedKeyUsage = clientAuth
[untrusted]
subjectAltName = DNS:localhost,IP:127.0.0.1
CONF

# make NAME EXTENSIONS KEY SIGNING-OPTION...
make() {
  openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj "/CN=faultline test $1" -keyout "$3" -out "$WORK/request"
  NAME=$1 EXTENSIONS=$2 KEY=$3
  shift 3
  openssl ca -batch -notext -config "$WORK/ca.cnf" -extensions "$EXTENSIONS" -in "$WORK/request" -out "$NAME.pem" "$@"
  chmod 644 "$KEY" "$NAME.pem"
}

make ca authority "$WORK/ca-key.pem" -selfsign -keyfile "$WORK/ca-key.pem"
make server server server-key.pem -cert ca.pem -keyfile "$WORK/ca-key.pem"
make client client client-key.pem -cert ca.pem -keyfile "$WORK/ca-key.pem"
make untrusted untrusted untrusted-key.pem -selfsign -keyfile untrusted-key.pem
make expired client expired-key.pem -cert ca.pem -keyfile "$WORK/ca-key.pem" -startdate 20200101000000Z -enddate 20210101000000Z

# Revoke the client certificate in a CRL that has itself expired.
authority() { openssl ca -config "$WORK/ca.cnf" -cert ca.pem -keyfile "$WORK/ca-key.pem" "$@"; }
authority -revoke client.pem
authority -gencrl -crl_lastupdate 20200101000000Z -crl_nextupdate 20210101000000Z -out "$WORK/revoked"
openssl crl -in "$WORK/revoked" -outform DER -out revoked.crl
chmod 644 revoked.crl
