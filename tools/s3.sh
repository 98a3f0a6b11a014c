#!/usr/bin/env bash
# Runs a command beside an empty S3 bucket of SeaweedFS, in a network namespace that has only loopback. It needs root.
#
#   tools/s3.sh COMMAND...    for example: tools/s3.sh go test ./transport/internal/blob
#
# The command gets the AWS variables, TEST_S3=s3://BUCKET, the server's process id in TEST_S3_PID, and rclone, which
# knows the bucket as s3:BUCKET. It cannot download anything, so run go mod download first.
# S3_DIR says where the server keeps its data, so that a benchmark can keep it off the disk of the nodes.
# S3_INDEX_DIR names an empty directory outside /tmp for the server's indexes, which are otherwise beside the data.
set -euo pipefail

if [ $# = 0 ]; then
  echo "usage: tools/s3.sh COMMAND..." >&2
  exit 2
fi

pushd "$(dirname "$0")/.." >/dev/null
. tools/common.sh
s3_tools
popd >/dev/null

beside_a_bucket() {
  ip link set lo up
  work=$(mktemp -d -p "${S3_DIR-}")
  unset "${!AWS_@}" "${!RCLONE_@}" {HTTP,HTTPS,ALL}_PROXY {http,https,all}_proxy
  export AWS_ACCESS_KEY_ID=test-key AWS_SECRET_ACCESS_KEY=test-secret AWS_REGION=us-east-1 AWS_ENDPOINT_URL=http://127.0.0.1:8333
  export RCLONE_CONFIG=/dev/null RCLONE_CONFIG_S3_TYPE=s3 RCLONE_CONFIG_S3_PROVIDER=SeaweedFS RCLONE_CONFIG_S3_ENDPOINT=$AWS_ENDPOINT_URL \
    RCLONE_CONFIG_S3_ACCESS_KEY_ID=$AWS_ACCESS_KEY_ID RCLONE_CONFIG_S3_SECRET_ACCESS_KEY=$AWS_SECRET_ACCESS_KEY

  # SeaweedFS names sockets in /tmp after its ports, so two servers would meet there. Each gets a /tmp of its own.
  unshare --mount sh -c 'mount --bind "$0" /tmp && cd /tmp && exec "$@"' "$work" \
    weed server -dir=/tmp -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.raftHashicorp \
    -master.dir="${S3_INDEX_DIR:-/tmp}" -volume.dir.idx="${S3_INDEX_DIR:-/tmp}" \
    -master.volumeSizeLimitMB=1024 -volume.max=64 -s3 -s3.port.iceberg=0 >"$work/log" 2>&1 &
  export TEST_S3=s3://attachments TEST_S3_PID=$!
  trap '{ kill -KILL "$TEST_S3_PID" && wait "$TEST_S3_PID"; } 2>/dev/null || true; rm -rf "$work"' EXIT

  # The port opens before the server can store anything.
  until s3 PUT attachments; s3 PUT attachments/ready --data ready && s3 DELETE attachments/ready; do
    if ! kill -0 "$TEST_S3_PID" || ((SECONDS > 120)); then
      echo "SeaweedFS did not start: $(tail -n 30 "$work/log")" >&2
      exit 1
    fi
    sleep 0.2
  done
  "$@"
}

s3() {
  curl --silent --fail --max-time 20 --output /dev/null --aws-sigv4 "aws:amz:$AWS_REGION:s3" --user "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
    --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' --request "$1" "$AWS_ENDPOINT_URL/$2" "${@:3}"
}

exec unshare --net bash -euo pipefail -c "$(declare -f beside_a_bucket s3); beside_a_bucket \"\$@\"" tools/s3.sh "$@"
