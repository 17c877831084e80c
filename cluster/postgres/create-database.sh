#!/usr/bin/env bash
# Run once by cluster/postgres/start when it has made the data directory: the node's role and database, and a role that
# only reads. Neither is a superuser. PGPASSWORD is the superuser's.
set -euo pipefail

psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 --username "$POSTGRES_USER" --dbname postgres \
    --set password="$(<"$REDOUBT_PASSWORD_FILE")" <<'SQL'
CREATE ROLE redoubt LOGIN PASSWORD :'password' IN ROLE pg_monitor;
CREATE ROLE redoubt_reader LOGIN CONNECTION LIMIT 10 IN ROLE pg_read_all_data;
CREATE DATABASE redoubt OWNER redoubt;
SQL
