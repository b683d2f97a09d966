/*
 * connect.c
 *	  Opens the libpq connection of a transport, to the first address that answers.
 *
 * A dsn can name a node and its standbys. libpq passes over an address that refuses, or whose
 * server is in recovery. But PQconnectPoll() has no timeout, so an address that drops packets, or
 * whose server hangs, would hide the later ones. After a time without progress, we therefore start
 * again, with the addresses that follow it.
 *
 * A lost machine stays in its dsn for long, and each short-lived connection meets it. So an address
 * first has only a second to accept the TCP connection. If it misses that, it goes to the end of
 * the list, where it has the full timeout: its line may only be slow.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/latch.h"
#include "utils/datetime.h"

#include "link/connect.h"
#include "link/dsn_text.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"

#define FIRST_TURN_US USECS_PER_SEC

/* libpq's parameters that have an item for each address. `port` can also have one for all. */
typedef enum AddressPart
{
	PART_HOST,
	PART_HOSTADDR,
	PART_PORT,
	PARTS
} AddressPart;

static const char *const part_keywords[PARTS] = {"host", "hostaddr", "port"};

/* The addresses that libpq was given, and the one that it is trying. */
typedef struct Addresses
{
	PQconninfoOption *options;
	List *parts[PARTS]; /* of strings */
	int count;
	int current;
} Addresses;

static RpConnectStatus names_await(RpTransport *transport, const RpConnectTarget *target,
								   char **error);
static RpConnectStatus libpq_start(RpTransport *transport, const RpConnectTarget *target,
								   const char **keywords, const char **values, char **error);
static RpConnectStatus address_give_up(RpTransport *transport, const RpConnectTarget *target,
									   char **error);
static void deadline_renew(RpTransport *transport, const RpConnectTarget *target);
static Addresses addresses_read(PGconn *conn);
static void addresses_free(Addresses *addresses);

RpConnectStatus
rp_connect_step(RpTransport *transport, const RpConnectTarget *target, bool is_ready, char **error)
{
	PostgresPollingStatusType status;

	if (transport->conn == NULL)
		return names_await(transport, target, error);
	if (!is_ready)
		return rp_monotonic_us() < transport->connecting.deadline_us
				   ? RP_CONNECT_PENDING
				   : address_give_up(transport, target, error);
	status = PQconnectPoll(transport->conn);
	if (status == PGRES_POLLING_OK)
		return RP_CONNECT_DONE;
	if (status == PGRES_POLLING_FAILED)
	{
		*error = pchomp(PQerrorMessage(transport->conn));
		return RP_CONNECT_FAILED;
	}
	transport->connecting.wants_write = status == PGRES_POLLING_WRITING;
	deadline_renew(transport, target);
	return RP_CONNECT_PENDING;
}

uint32
rp_connect_events(const RpTransport *transport)
{
	if (transport->conn == NULL)
		return 0;
	return transport->connecting.wants_write ? WL_SOCKET_WRITEABLE : WL_SOCKET_READABLE;
}

int64
rp_connect_due_us(const RpTransport *transport)
{
	return transport->connecting.deadline_us;
}

bool
rp_connect(RpTransport *transport, const RpConnectTarget *target, char **error)
{
	volatile RpConnectStatus status = RP_CONNECT_FAILED;

	PG_TRY();
	{
		status = rp_connect_step(transport, target, false, error);
		while (status == RP_CONNECT_PENDING)
		{
			bool is_ready =
				rp_socket_await(rp_transport_socket(transport), rp_connect_events(transport),
								rp_connect_due_us(transport));

			status = rp_connect_step(transport, target, is_ready, error);
		}
	}
	PG_CATCH();
	{
		rp_transport_close(transport);
		PG_RE_THROW();
	}
	PG_END_TRY();
	return status == RP_CONNECT_DONE;
}

bool
rp_socket_await(pgsocket socket, uint32 events, int64 until_us)
{
	int64 left_us;

	while ((left_us = until_us - rp_monotonic_us()) > 0)
	{
		int rc = WaitLatchOrSocket(MyLatch,
								   (int) (WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH | events),
								   socket, rp_timeout_ms(left_us), rp_wait_event(RP_WAIT_PEER));

		if (rc & WL_LATCH_SET)
		{
			ResetLatch(MyLatch);
			CHECK_FOR_INTERRUPTS();
		}
		if (rc & events)
			return true;
	}
	return false;
}

/* Let libpq begin as soon as the host names are looked up. */
static RpConnectStatus
names_await(RpTransport *transport, const RpConnectTarget *target, char **error)
{
	RpConnecting *connecting = &transport->connecting;
	const char **keywords;
	const char **values;
	RpConnectStatus status;

	if (target->is_conninfo)
		return libpq_start(transport, target,
						   (const char *[]) {"dbname", "replication", "application_name",
											 "client_encoding", NULL},
						   (const char *[]) {target->dsn, "false", target->application_name,
											 GetDatabaseEncodingName(), NULL},
						   error);
	if (connecting->resolve == NULL &&
		(connecting->resolve = rp_resolve_start(target->dsn, error)) == NULL)
		return RP_CONNECT_FAILED;
	switch (rp_resolve_poll(connecting->resolve, error))
	{
		case RP_RESOLVE_PENDING:
			connecting->deadline_us = rp_monotonic_us() + RP_RESOLVE_POLL_MS * INT64CONST(1000);
			return RP_CONNECT_PENDING;
		case RP_RESOLVE_FAILED:
			return RP_CONNECT_FAILED;
		case RP_RESOLVE_DONE:
			break;
	}
	rp_resolve_parameters(connecting->resolve, target->first, target->application_name, &keywords,
						  &values);
	status = libpq_start(transport, target, keywords, values, error);
	pfree(keywords);
	pfree(values);
	rp_resolve_free(connecting->resolve);
	connecting->resolve = NULL;
	return status;
}

/* Ignore notices of the server, which libpq would print. */
static void
notice_ignore(void *arg, const PGresult *result)
{
	(void) arg;
	(void) result;
}

static RpConnectStatus
libpq_start(RpTransport *transport, const RpConnectTarget *target, const char **keywords,
			const char **values, char **error)
{
	/* a later start has the parameters that libpq has read from the first one */
	bool expands = target->is_conninfo && transport->conn == NULL;

	if (!transport->has_fd && !(transport->has_fd = AcquireExternalFD()))
	{
		*error = pstrdup("too many files are open");
		return RP_CONNECT_FAILED;
	}
	PQfinish(transport->conn);
	transport->conn = PQconnectStartParams(keywords, values, expands);
	if (PQstatus(transport->conn) == CONNECTION_BAD)
	{
		*error =
			pchomp(transport->conn != NULL ? PQerrorMessage(transport->conn) : "out of memory");
		return RP_CONNECT_FAILED;
	}
	PQsetNoticeReceiver(transport->conn, notice_ignore, NULL);
	(void) PQsetErrorVerbosity(transport->conn, target->verbosity);
	transport->connecting.wants_write = true;
	deadline_renew(transport, target);
	return RP_CONNECT_PENDING;
}

/* Return whether the current address is in its short first turn. */
static bool
is_first_turn(const RpTransport *transport, const Addresses *addresses)
{
	return PQstatus(transport->conn) == CONNECTION_STARTED && addresses->count > 1 &&
		   addresses->current < addresses->count - transport->connecting.postponed;
}

static void
deadline_renew(RpTransport *transport, const RpConnectTarget *target)
{
	Addresses addresses = addresses_read(transport->conn);
	const char *given = rp_dsn_option(addresses.options, "connect_timeout");
	int64 timeout_s = given != NULL ? Min(strtol(given, NULL, 10), PG_INT32_MAX) : 0;

	if (timeout_s <= 0)
		timeout_s = target->timeout_s > 0 ? target->timeout_s : rp_connect_timeout_s;
	transport->connecting.deadline_us =
		rp_monotonic_us() +
		(is_first_turn(transport, &addresses) ? FIRST_TURN_US : timeout_s * USECS_PER_SEC);
	addresses_free(&addresses);
}

/* Return a parameter for the addresses after the current one, and for that one if it returns. */
static char *
part_continue(const Addresses *addresses, AddressPart part, bool returns)
{
	const List *items = addresses->parts[part];
	StringInfoData text;

	initStringInfo(&text);
	for (int i = addresses->current + 1; i < addresses->count + returns; i++)
		appendStringInfo(&text, "%s%s", i > addresses->current + 1 ? "," : "",
						 (char *) list_nth(items, i < addresses->count ? i : addresses->current));
	return text.data;
}

/* The current address has made no progress in time. Start again with those that are left. */
static RpConnectStatus
address_give_up(RpTransport *transport, const RpConnectTarget *target, char **error)
{
	Addresses addresses = addresses_read(transport->conn);
	bool returns = is_first_turn(transport, &addresses);
	int later = addresses.count - addresses.current - 1;
	RpConnectStatus status = RP_CONNECT_FAILED;
	int n = 0;

	if (later == 0 && !returns)
		*error = pstrdup("timed out while connecting");
	else
	{
		const char **keywords;
		const char **values;

		while (addresses.options[n].keyword != NULL)
			n++;
		keywords = palloc0_array(const char *, n + 1);
		values = palloc0_array(const char *, n + 1);
		for (int i = 0; i < n; i++)
		{
			keywords[i] = addresses.options[i].keyword;
			values[i] = addresses.options[i].val;
			for (AddressPart part = 0; part < PARTS; part++)
			{
				if (values[i] != NULL && strcmp(keywords[i], part_keywords[part]) == 0)
					values[i] = part_continue(&addresses, part, returns);
			}
		}
		transport->connecting.postponed = Min(transport->connecting.postponed, later) + returns;
		status = libpq_start(transport, target, keywords, values, error);
	}
	addresses_free(&addresses);
	return status;
}

/* Split a parameter at its commas. */
static List *
items_of(const char *text)
{
	List *items = NIL;

	if (text == NULL)
		return list_make1(pstrdup(""));
	for (;; text++)
	{
		size_t length = strcspn(text, ",");

		items = lappend(items, pnstrdup(text, length));
		text += length;
		if (*text == '\0')
			return items;
	}
}

/* Return whether libpq's value of a part can be that of an address. An empty item is a default. */
static bool
part_matches(const Addresses *addresses, AddressPart part, int address, const char *value)
{
	const char *item = list_nth(addresses->parts[part], address);

	return item[0] == '\0' || strcmp(item, value) == 0;
}

static Addresses
addresses_read(PGconn *conn)
{
	Addresses addresses = {.options = PQconninfo(conn)};

	if (addresses.options == NULL)
		ereport(ERROR, errcode(ERRCODE_OUT_OF_MEMORY), errmsg("out of memory"));
	for (AddressPart part = 0; part < PARTS; part++)
	{
		addresses.parts[part] = items_of(rp_dsn_option(addresses.options, part_keywords[part]));
		addresses.count = Max(addresses.count, list_length(addresses.parts[part]));
	}
	for (AddressPart part = 0; part < PARTS; part++)
	{
		while (list_length(addresses.parts[part]) < addresses.count)
			addresses.parts[part] =
				lappend(addresses.parts[part], pstrdup(linitial(addresses.parts[part])));
	}
	/* if none matches, for example because libpq spells an address differently, take the first */
	for (int i = addresses.count - 1; i >= 0; i--)
	{
		if (part_matches(&addresses, PART_HOST, i, PQhost(conn)) &&
			part_matches(&addresses, PART_HOSTADDR, i, PQhostaddr(conn)) &&
			part_matches(&addresses, PART_PORT, i, PQport(conn)))
			addresses.current = i;
	}
	return addresses;
}

static void
addresses_free(Addresses *addresses)
{
	PQconninfoFree(addresses->options);
	for (AddressPart part = 0; part < PARTS; part++)
		list_free_deep(addresses->parts[part]);
}
