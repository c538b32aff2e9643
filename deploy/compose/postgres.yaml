# PostgreSQL instead of SQLite. Name this file after compose.yaml, and set POSTGRES_PASSWORD (letters and digits).
services:
  control-plane:
    environment:
      HYPERVERGE_DATABASE__URL: postgres://hyperverge:${POSTGRES_PASSWORD:?is not set}@postgres/hyperverge
    depends_on:
      postgres: { condition: service_healthy }

  postgres:
    image: ${POSTGRES_IMAGE:-docker.io/library/postgres:17}
    restart: unless-stopped
    security_opt: ["no-new-privileges:true"]
    environment:
      # From version 18, the image would choose another folder than that of the volume.
      PGDATA: /var/lib/postgresql/data
      POSTGRES_USER: hyperverge
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?is not set}
    healthcheck:
      test: [CMD, pg_isready, --username, hyperverge]
      interval: 5s
      retries: 24
    volumes:
      - postgres:/var/lib/postgresql/data

volumes:
  postgres:
