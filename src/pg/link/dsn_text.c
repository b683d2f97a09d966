/*
 * dsn_text.c
 *	  Which connection strings a node accepts.
 *
 * The dsn of a member comes from that member, and the server connects by it. With all that libpq
 * allows in a connection string, a hostile member could make this server connect to itself: through
 * its own Unix socket, where pg_hba.conf often lets the server's user in as superuser. It could
 * also set options of the session, or make the server read files. So a dsn is never passed to libpq
 * as a whole:
 *
 *	1. A dsn consists of the keywords in the list `allowed`, and names a host on the network, a
 *	   database and a role. rp_dsn_parse() is the only function that parses one. It is called when a
 *	   user gives a dsn, when one arrives from a member, and each time before one is used.
 *	2. host_names.c gives libpq every parameter that decides where the connection leads and as whom,
 *	   so that neither the server's environment nor a service file can fill a gap.
 *	3. Names of files (certificates, keys, .pgpass) come only from libpq's defaults and the
 *	   environment of this server.
 *	4. A connection on which the role is a superuser is closed before anything is sent.
 *
 * The dsn of a spoke also has the keyword "hubs". Only the spoke itself connects by the rest of it
 * (linkage.h).
 */
#include "postgres.h"

#include "mb/pg_wchar.h"

#include "p2p_hubs.h"

#include "link/dsn_text.h"
#include "support/quorum.h"

/* All keywords that a dsn may have. None of them names a file or changes the session. */
static const char *const allowed[] = {"host",    "hostaddr",
									  "port",    "dbname",
									  "user",    "connect_timeout",
									  "sslmode", "ssl_min_protocol_version"};

/* SQLSTATE, text and hint of each fault, in the order of RpDsnFault. */
static const struct
{
	int errcode;
	const char *text;
	const char *hint;
} faults[RP_DSN_FAULTS] = {
	{ERRCODE_SUCCESSFUL_COMPLETION, "fine", NULL},
	{ERRCODE_SYNTAX_ERROR, "is not a valid connection string",
	 "Write it as for psql: 'host=... port=... dbname=... user=...'."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "is too long",
	 "A connection string may have up to 1023 bytes."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "contains a password",
	 "All members can see this connection string. Use a .pgpass file of the server's operating "
	 "system user, or certificates."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "contains a keyword that is not allowed",
	 "Use host, hostaddr, port, dbname, user, connect_timeout, sslmode, "
	 "ssl_min_protocol_version and hubs. Names of files come from the environment of each server, "
	 "such as "
	 "PGSSLROOTCERT."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "does not name a host on the network",
	 "Set host or hostaddr. Nodes connect over TCP, not through Unix sockets, even on one "
	 "machine."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "does not name both a database and a role",
	 "Set dbname and user."},
	{ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION, "does not connect",
	 "Check host, port, listen_addresses, pg_hba.conf and the .pgpass file of the server's user."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "connects as a superuser",
	 "Create a role for peers that may only execute replp2p.exchange(bytea), and name it in the "
	 "connection string."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "leads through a connection pooler",
	 "Name the port of the server itself. Each connection between nodes needs a backend of its "
	 "own. Clients can use the pooler."},
	{ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE, "leads to a standby",
	 "A node must be a primary that accepts writes."},
	{ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE, "leads to a database without the extension",
	 "Run CREATE EXTENSION replp2p in that database, and commit."},
	{ERRCODE_INSUFFICIENT_PRIVILEGE, "connects as a role that may not call replp2p.exchange",
	 "Run GRANT EXECUTE ON PROCEDURE replp2p.exchange(bytea) for that role in that database."},
	{ERRCODE_FEATURE_NOT_SUPPORTED, "leads to a server whose replp2p is too old for this one",
	 "Update replp2p there."},
	{ERRCODE_FEATURE_NOT_SUPPORTED, "leads to a server whose replp2p is too new for this one",
	 "Update replp2p on this server."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "leads to another database",
	 "Give the connection string by which the other nodes reach this database, or by which a "
	 "spoke reaches itself."},
	{ERRCODE_INVALID_PARAMETER_VALUE, "leads to this database, but a node cannot join itself",
	 "Use an invite that was created on another node."},
	{ERRCODE_FEATURE_NOT_SUPPORTED, "leads to a server of a newer major version than this one",
	 "Use an invite of a member whose major version is not newer than this server's, or join with "
	 "a newer server."},
};

/* Return whether a dsn may have this keyword. */
static bool
keyword_is_allowed(const char *keyword)
{
	for (size_t i = 0; i < lengthof(allowed); i++)
	{
		if (strcmp(keyword, allowed[i]) == 0)
			return true;
	}
	return false;
}

/* Return the number of items of a comma-separated list; 0 for NULL. */
static int
items_count(const char *list)
{
	int n = list != NULL ? 1 : 0;

	for (; list != NULL && *list != '\0'; list++)
		n += *list == ',' ? 1 : 0;
	return n;
}

/* Return whether an item of a list is empty, or the path of a Unix socket as libpq sees it. */
static bool
names_a_socket(const char *list)
{
	while (list != NULL)
	{
		if (*list == '\0' || *list == ',' || *list == '/' || *list == '@')
			return true;
		list = strchr(list, ',');
		list = list != NULL ? list + 1 : NULL;
	}
	return false;
}

/* Check where the options lead. */
static RpDsnFault
place_check(const PQconninfoOption *options, char detail[RP_DSN_DETAIL_SIZE])
{
	const char *host = rp_dsn_option(options, "host");
	const char *hostaddr = rp_dsn_option(options, "hostaddr");
	int nhosts = items_count(host);
	int naddresses = items_count(hostaddr);
	int nports = items_count(rp_dsn_option(options, "port"));
	int n = Max(nhosts, naddresses);

	if (n == 0 || names_a_socket(host) || names_a_socket(hostaddr))
		return RP_DSN_NO_HOST;
	if (n > RP_MAX_HOSTS)
	{
		snprintf(detail, RP_DSN_DETAIL_SIZE, "It names more than %d hosts.", RP_MAX_HOSTS);
		return RP_DSN_MALFORMED;
	}
	if ((nhosts > 0 && nhosts != n) || (naddresses > 0 && naddresses != n) ||
		(nports > 1 && nports != n))
	{
		strlcpy(detail, "Its lists of hosts, addresses and ports have different lengths.",
				RP_DSN_DETAIL_SIZE);
		return RP_DSN_MALFORMED;
	}
	if (rp_dsn_option(options, "dbname") == NULL || rp_dsn_option(options, "user") == NULL)
		return RP_DSN_INCOMPLETE;
	return RP_DSN_FINE;
}

/* Check the keywords, and then where they lead. A password is named first. */
static RpDsnFault
options_check(const PQconninfoOption *options, char detail[RP_DSN_DETAIL_SIZE])
{
	const char *refused = NULL;

	for (const PQconninfoOption *o = options; o->keyword != NULL; o++)
	{
		if (o->val == NULL)
			continue;
		if (strcmp(o->keyword, "password") == 0 || strcmp(o->keyword, "sslpassword") == 0)
			return RP_DSN_HAS_PASSWORD;
		if (refused == NULL && !keyword_is_allowed(o->keyword))
			refused = o->keyword;
	}
	if (refused != NULL)
	{
		snprintf(detail, RP_DSN_DETAIL_SIZE, "The keyword is \"%s\".", refused);
		return RP_DSN_KEYWORD;
	}
	return place_check(options, detail);
}

static bool
hubs_are_fit(const char *hubs)
{
	char name[NAMEDATALEN];
	int n = 0;

	while (rp_list_next(&hubs, name))
	{
		if (name[0] == '\0')
			return false;
		n++;
	}
	return n >= 1 && n <= RP_MAX_HUBS;
}

/* Check the text of a dsn, and parse it. */
RpDsnFault
rp_dsn_parse(const char *dsn, PQconninfoOption **options, char detail[RP_DSN_DETAIL_SIZE])
{
	char *error = NULL;
	P2pSplitDsn split;
	RpDsnFault fault;

	*options = NULL;
	detail[0] = '\0';
	if (!p2p_dsn_split(dsn, &split))
		return RP_DSN_TOO_LONG;
	for (const char *c = dsn; *c != '\0'; c++)
		if ((unsigned char) *c < ' ' || *c == 0x7f)
		{
			strlcpy(detail, "It contains a control character.", RP_DSN_DETAIL_SIZE);
			return RP_DSN_MALFORMED;
		}
	if (!pg_verifymbstr(dsn, (int) strlen(dsn), true))
	{
		strlcpy(detail, "It is not valid in the encoding of the database.", RP_DSN_DETAIL_SIZE);
		return RP_DSN_MALFORMED;
	}
	if (dsn[strspn(dsn, " ")] == '\0')
	{
		strlcpy(detail, "It is empty.", RP_DSN_DETAIL_SIZE);
		return RP_DSN_MALFORMED;
	}
	if (split.is_spoke && !hubs_are_fit(split.hubs))
	{
		snprintf(detail, RP_DSN_DETAIL_SIZE,
				 "The value of \"hubs\" must have 1 to %d names, with commas between them.",
				 RP_MAX_HUBS);
		return RP_DSN_MALFORMED;
	}
	*options = PQconninfoParse(split.conninfo, &error);
	if (*options == NULL)
	{
		/* libpq's message may quote a part of a password, so it is not shown */
		PQfreemem(error);
		return RP_DSN_MALFORMED;
	}
	fault = options_check(*options, detail);
	if (fault != RP_DSN_FINE)
	{
		PQconninfoFree(*options);
		*options = NULL;
	}
	return fault;
}

/* Check the text of a dsn. */
RpDsnFault
rp_dsn_check(const char *dsn, char detail[RP_DSN_DETAIL_SIZE])
{
	PQconninfoOption *options;
	RpDsnFault fault = rp_dsn_parse(dsn, &options, detail);

	PQconninfoFree(options);
	return fault;
}

/* Return the value of an option, or NULL if it is absent or empty. */
const char *
rp_dsn_option(const PQconninfoOption *options, const char *keyword)
{
	for (const PQconninfoOption *o = options; o->keyword != NULL; o++)
	{
		if (strcmp(o->keyword, keyword) == 0)
			return o->val != NULL && o->val[0] != '\0' ? o->val : NULL;
	}
	return NULL;
}

/*
 * Return whether the role is a superuser there. The server reports this before the first query; one
 * that does not report it is not trusted either.
 */
bool
rp_dsn_is_superuser(const PGconn *conn)
{
	const char *value = PQparameterStatus(conn, "is_superuser");

	return value == NULL || strcmp(value, "off") != 0;
}

/* Return what is wrong, as the end of a sentence that begins with the name of the dsn. */
const char *
rp_dsn_fault_text(RpDsnFault fault)
{
	return faults[fault].text;
}

/* Return the hint of a fault. */
const char *
rp_dsn_fault_hint(RpDsnFault fault)
{
	return faults[fault].hint;
}

/* Return the SQLSTATE of a fault. */
int
rp_dsn_fault_errcode(RpDsnFault fault)
{
	return faults[fault].errcode;
}

/*
 * A pooler announces a process id of its own. A client cannot see its mode, which a reload can also
 * change. In any mode it passes a peer's backend on to other clients. So all modes are refused.
 */
bool
rp_dsn_is_pooled(const PGconn *conn, const PGresult *result)
{
	return PQntuples(result) != 1 || PQnfields(result) != 1 ||
		   atoi(PQgetvalue(result, 0, 0)) != PQbackendPID(conn);
}
