/*
 * dsn.c
 *	  Checks where a connection string leads.
 *
 * A wrong dsn is the most common mistake when a group is set up, and is noticed late: peers simply
 * never connect. So create_group, join_group, set_node_dsn and preflight connect by the dsn and ask
 * which database answers. node_fingerprint() identifies it: a hash that any role may read. It
 * differs between databases and between running servers, so it also distinguishes this server from
 * its standbys and clones.
 *
 * The connection starts in a backend and leads to another server or back to our own. It waits on
 * socket and latch, so that it notices a cancel and the postmaster's death, and gives up after
 * replp2p.connect_timeout without progress.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "utils/builtins.h"

#include "p2p_buf.h"
#include "p2p_crypto.h"

#include "link/connect.h"
#include "link/dsn.h"
#include "node/status/protocol.h"
#include "server/compat_version.h"
#include "support/monotonic.h"
#include "support/settings.h"

#define FINGERPRINT_SIZE 16 /* bytes; the text has twice as many hex digits */
#define APPLICATION_NAME "replp2p preflight"

PG_FUNCTION_INFO_V1(rp_node_fingerprint);

/* Write the fingerprint of this database on this running server, in hex. */
static void
fingerprint_here(char text[2 * FINGERPRINT_SIZE + 1])
{
	uint8 bytes[8 + 8 + 4];
	uint8 hash[P2P_HASH_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_u64(&w, GetSystemIdentifier());
	p2p_put_i64(&w, PgStartTime);
	p2p_put_u32(&w, MyDatabaseId);
	p2p_hash(bytes, sizeof(bytes), NULL, 0, hash);
	for (int i = 0; i < FINGERPRINT_SIZE; i++)
		snprintf(text + 2 * i, 3, "%02x", hash[i]);
}

/* SQL function node_fingerprint(). It reveals nothing, so PUBLIC may call it. */
Datum
rp_node_fingerprint(PG_FUNCTION_ARGS)
{
	char text[2 * FINGERPRINT_SIZE + 1];

	fingerprint_here(text);
	PG_RETURN_TEXT_P(cstring_to_text(text));
}

/* Note a fault and a detail (may be NULL), without white space at its end. */
static void
probe_fault(RpDsnProbe *probe, RpDsnFault fault, const char *detail)
{
	size_t length;

	probe->fault = fault;
	strlcpy(probe->detail, detail != NULL ? detail : "", sizeof(probe->detail));
	length = strlen(probe->detail);
	while (length > 0 && (unsigned char) probe->detail[length - 1] <= ' ')
		probe->detail[--length] = '\0';
}

/* Check the text only. */
void
rp_dsn_inspect(const char *dsn, RpDsnProbe *probe)
{
	memset(probe, 0, sizeof(*probe));
	probe->fault = rp_dsn_check(dsn, probe->detail);
}

/* Return the monotonic time at which a step that starts now times out. */
static int64
step_deadline(void)
{
	return rp_monotonic_us() + rp_connect_timeout_s * INT64CONST(1000000);
}

/* Open an ordinary connection; return NULL on failure, and note the fault. */
static PGconn *
connect_by(const char *dsn, RpDsnProbe *probe)
{
	RpConnectTarget target = {dsn, APPLICATION_NAME, .verbosity = PQERRORS_DEFAULT};
	RpTransport transport = {0};
	char *error;

	if (!rp_connect(&transport, &target, &error))
		probe_fault(probe, RP_DSN_UNREACHABLE, error);
	else if (rp_dsn_is_superuser(transport.conn))
		probe_fault(probe, RP_DSN_SUPERUSER,
					psprintf("The role is \"%s\".", PQuser(transport.conn)));
	else
		return transport.conn;
	rp_transport_close(&transport);
	return NULL;
}

/* Open an ordinary connection; return NULL and *error on failure. */
PGconn *
rp_dsn_connect(const char *dsn, char **error)
{
	RpDsnProbe probe = {0};
	PGconn *conn = connect_by(dsn, &probe);

	if (conn == NULL)
		*error = psprintf("The dsn %s%s%s", rp_dsn_fault_text(probe.fault),
						  probe.detail[0] != '\0' ? ": " : ".", probe.detail);
	return conn;
}

bool
rp_dsn_refuses_password(const char *dsn)
{
	RpConnectTarget target = {dsn, APPLICATION_NAME, .verbosity = PQERRORS_VERBOSE};
	RpTransport transport = {0};
	char *error;
	bool refuses =
		!rp_connect(&transport, &target, &error) && (PQconnectionNeedsPassword(transport.conn) ||
													 strstr(error, RP_WRONG_PASSWORD_TEXT) != NULL);

	rp_transport_close(&transport);
	return refuses;
}

/* Close a connection of rp_dsn_connect. */
void
rp_dsn_disconnect(PGconn *conn)
{
	PQfinish(conn);
	ReleaseExternalFD();
}

/* Run a query interruptibly; return NULL if it cannot be sent or on a timeout. */
PGresult *
rp_dsn_query(PGconn *conn, const char *sql)
{
	return rp_dsn_query_until(conn, sql, step_deadline());
}

PGresult *
rp_dsn_query_until(PGconn *conn, const char *sql, int64 until_us)
{
	PGresult *result = NULL;
	PGresult *next;

	if (!PQsendQueryParams(conn, sql, 0, NULL, NULL, NULL, NULL, 0))
		return NULL;
	for (;;)
	{
		while (PQisBusy(conn))
			if (!rp_socket_await(PQsocket(conn), WL_SOCKET_READABLE, until_us) ||
				!PQconsumeInput(conn))
			{
				PQclear(result);
				return NULL;
			}
		next = PQgetResult(conn);
		if (next == NULL)
			break;
		PQclear(result);
		result = next;
	}
	return result;
}

/* Return whether a query returned one row; note the fault if not. */
static bool
probe_answered(RpDsnProbe *probe, PGconn *conn, const PGresult *result, RpDsnFault fault)
{
	if (result != NULL && PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 1)
		return true;
	probe_fault(probe, fault,
				result != NULL                    ? PQresultErrorMessage(result)
				: PQstatus(conn) == CONNECTION_OK ? "The query was not answered in time."
												  : PQerrorMessage(conn));
	return false;
}

/* Note a fault if that server and this one have no common protocol version. */
static void
probe_versions(RpDsnProbe *probe, const char *oldest, const char *newest)
{
	P2pVersions there = {(uint8) atoi(oldest), (uint8) atoi(newest)};
	P2pVersions here = rp_protocol_here();

	if (p2p_versions_common(&there, &here) == 0)
		probe_fault(probe, rp_protocol_is_too_old(&there, &here) ? RP_DSN_TOO_OLD : RP_DSN_TOO_NEW,
					psprintf("That server supports protocol %s, but this server supports %s.",
							 rp_protocol_text(&there), rp_protocol_text(&here)));
}

/* Note a fault unless the connection has a backend of its own. */
static void
probe_backend(PGconn *conn, RpDsnProbe *probe)
{
	PGresult *result = rp_dsn_query(conn, RP_BACKEND_PID_SQL);

	if (probe_answered(probe, conn, result, RP_DSN_UNREACHABLE) && rp_dsn_is_pooled(conn, result))
		probe_fault(probe, RP_DSN_POOLER, NULL);
	PQclear(result);
}

/* Ask over an open connection which database answers and what our role may do there. */
static void
probe_questions(PGconn *conn, RpDsnProbe *probe)
{
	char fingerprint[2 * FINGERPRINT_SIZE + 1];
	PGresult *result;
	bool installed = false;

	result = rp_dsn_query(conn, "SELECT pg_catalog.pg_is_in_recovery(),"
								" EXISTS (SELECT FROM pg_catalog.pg_extension"
								" WHERE extname OPERATOR(pg_catalog.=) 'replp2p')");
	probe->server_version = PQserverVersion(conn);
	if (probe_answered(probe, conn, result, RP_DSN_UNREACHABLE))
	{
		installed = *PQgetvalue(result, 0, 1) == 't';
		if (*PQgetvalue(result, 0, 0) == 't')
			probe_fault(probe, RP_DSN_STANDBY, NULL);
		else if (!installed)
			probe_fault(probe, RP_DSN_NO_EXTENSION, NULL);
	}
	PQclear(result);
	if (probe->fault != RP_DSN_FINE)
		return;

	result =
		rp_dsn_query(conn, "SELECT replp2p.node_fingerprint(), pg_catalog.has_function_privilege("
						   "'replp2p.exchange(bytea)', 'EXECUTE'), CURRENT_USER, oldest, newest"
						   " FROM replp2p.get_protocol_versions()");
	if (probe_answered(probe, conn, result, RP_DSN_NO_EXTENSION))
	{
		fingerprint_here(fingerprint);
		probe->here = strcmp(PQgetvalue(result, 0, 0), fingerprint) == 0;
		if (*PQgetvalue(result, 0, 1) != 't')
			probe_fault(probe, RP_DSN_NO_EXECUTE,
						psprintf("The role is \"%s\".", PQgetvalue(result, 0, 2)));
		else
			probe_versions(probe, PQgetvalue(result, 0, 3), PQgetvalue(result, 0, 4));
	}
	PQclear(result);
}

/* Check the text, connect, and query the server. */
void
rp_dsn_probe(const char *dsn, RpDsnProbe *probe)
{
	PGconn *conn;

	rp_dsn_inspect(dsn, probe);
	if (probe->fault != RP_DSN_FINE)
		return;
	conn = connect_by(dsn, probe);
	if (conn == NULL)
		return;
	PG_TRY();
	{
		probe_backend(conn, probe);
		if (probe->fault == RP_DSN_FINE)
			probe_questions(conn, probe);
	}
	PG_FINALLY();
	{
		rp_dsn_disconnect(conn);
	}
	PG_END_TRY();
}

/* Note a fault if that server is too new for this one to join by way of it. */
void
rp_dsn_judge_sponsor(RpDsnProbe *probe)
{
	if (probe->fault == RP_DSN_FINE &&
		RP_MAJOR_OF(probe->server_version) > RP_MAJOR_OF(RP_SERVER_VERSION))
		probe_fault(probe, RP_DSN_NEWER,
					psprintf("That server runs PostgreSQL %d, but this server runs PostgreSQL %d.",
							 RP_MAJOR_OF(probe->server_version), RP_MAJOR_OF(RP_SERVER_VERSION)));
}

/* Raise an ERROR if there is a fault. */
void
rp_dsn_require(const char *role, const RpDsnProbe *probe)
{
	if (probe->fault == RP_DSN_FINE)
		return;
	ereport(ERROR, errcode(rp_dsn_fault_errcode(probe->fault)),
			errmsg("%s %s", role, rp_dsn_fault_text(probe->fault)),
			probe->detail[0] != '\0' ? errdetail_internal("%s", probe->detail) : 0,
			errhint("%s", rp_dsn_fault_hint(probe->fault)));
}

/* Check the dsn by which peers will reach this node; raise an ERROR unless it leads here. */
void
rp_dsn_require_own(const char *dsn)
{
	RpDsnProbe probe;

	rp_dsn_probe(dsn, &probe);
	/* where the dsn leads matters more than missing rights */
	if ((probe.fault == RP_DSN_FINE || probe.fault == RP_DSN_NO_EXECUTE) && !probe.here)
		probe_fault(&probe, RP_DSN_ELSEWHERE, NULL);
	rp_dsn_require("the dsn", &probe);
}
