/*
 * host_names.c
 *	  Connection parameters from a dsn. Host names are looked up without blocking the event loop.
 *
 * libpq looks names up with getaddrinfo, which may block for many seconds, but not if hostaddr is
 * given too. So getaddrinfo_a looks the names up, in threads of the C library. These threads run
 * with all signals blocked and touch only the request that they were given. Each name then becomes
 * as many entries of host/hostaddr/port as it has addresses. TLS and .pgpass still see the name.
 * Literal addresses and hosts with a hostaddr in the dsn need no lookup.
 *
 * libpq fills parameters that it is not given from a service file, from environment variables such
 * as PGHOSTADDR and PGOPTIONS, and from the name of the operating system user. So it is given all
 * parameters that decide where the connection leads, as whom, and how the session starts
 * (dsn_text.c). `options` also pins the search_path, so that no role that owns a schema at the peer
 * can inject a function or an operator into the statements that we send.
 *
 * A request belongs to its thread until it is done. One that cannot be cancelled is kept in the
 * list `abandoned`, and a later call of rp_resolve_free() frees it.
 */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE /* getaddrinfo_a */
#endif

#include "postgres.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include "lib/stringinfo.h"
#include "libpq-fe.h"
#include "mb/pg_wchar.h"
#include "utils/memutils.h"

#include "link/dsn_text.h"
#include "link/host_names.h"
#include "link/password_file.h"
#include "node/names.h"
#include "support/monotonic.h"

/*
 * A lookup shows no progress, and the resolver has limits of its own: 5 s for each silent name
 * server, twice. Giving up earlier would only start the same wait again.
 */
#define LOOKUP_TIMEOUT_US (120 * INT64CONST(1000000))
/* How many parameters rp_resolve_parameters() adds to those of the dsn. */
#define OWN_PARAMETERS 12

/* One host of the dsn. A string is empty if the dsn does not give it. */
typedef struct RpHost
{
	char *host;
	char *hostaddr;
	char *port;
	bool asked; /* the lookup was started */
	struct gaicb request;
} RpHost;

/* Lives in its own child of TopMemoryContext, because the threads write into it. */
struct RpResolve
{
	MemoryContext context;
	PQconninfoOption *options;
	struct addrinfo hints;
	int64 until_us; /* monotonic */
	int nhosts;
	RpHost hosts[RP_MAX_HOSTS];
	RpResolve *next; /* in abandoned */
};

/* One entry of the lists that libpq gets. */
typedef struct RpEndpoint
{
	const char *host;
	const char *hostaddr;
	const char *port;
} RpEndpoint;

/* Lookups that nobody needs any more, but whose threads have not ended. */
static RpResolve *abandoned = NULL;

static void split_hosts(RpResolve *resolve);
static int split_list(const char *list, char **items);
static bool host_start_lookup(RpResolve *resolve, RpHost *host);
static bool needs_look_up(const RpHost *host);
static bool try_free(RpResolve *resolve);
static int endpoints(RpResolve *resolve, RpEndpoint *out);
static int endpoints_of_host(RpHost *host, RpEndpoint *out);
static const char *join_list(const RpEndpoint *list, int n, int start, size_t field);

/* Parse a dsn and start the lookups that it needs. */
RpResolve *
rp_resolve_start(const char *dsn, char **error)
{
	char detail[RP_DSN_DETAIL_SIZE];
	MemoryContext context;
	RpResolve *resolve;
	PQconninfoOption *options;
	RpDsnFault fault = rp_dsn_parse(dsn, &options, detail);

	if (fault != RP_DSN_FINE)
	{
		*error = psprintf("the dsn %s%s%s", rp_dsn_fault_text(fault), detail[0] != '\0' ? ": " : "",
						  detail);
		return NULL;
	}

	context = AllocSetContextCreate(TopMemoryContext, "replp2p resolve", ALLOCSET_SMALL_SIZES);
	resolve = MemoryContextAllocZero(context, sizeof(RpResolve));
	resolve->context = context;
	resolve->options = options;
	resolve->until_us = rp_monotonic_us() + LOOKUP_TIMEOUT_US;
	resolve->hints.ai_family = AF_UNSPEC;
	resolve->hints.ai_socktype = SOCK_STREAM;
	split_hosts(resolve);
	for (int i = 0; i < resolve->nhosts; i++)
	{
		if (needs_look_up(&resolve->hosts[i]) && !host_start_lookup(resolve, &resolve->hosts[i]))
		{
			rp_resolve_free(resolve);
			*error = pstrdup("could not start to look up the host name");
			return NULL;
		}
	}
	return resolve;
}

/* Fill resolve->hosts from the lists host, hostaddr and port, which rp_dsn_parse has checked. */
static void
split_hosts(RpResolve *resolve)
{
	MemoryContext old = MemoryContextSwitchTo(resolve->context);
	char *hosts[RP_MAX_HOSTS];
	char *addresses[RP_MAX_HOSTS];
	char *ports[RP_MAX_HOSTS];
	int nhosts = split_list(rp_dsn_option(resolve->options, "host"), hosts);
	int naddresses = split_list(rp_dsn_option(resolve->options, "hostaddr"), addresses);
	int nports = split_list(rp_dsn_option(resolve->options, "port"), ports);

	resolve->nhosts = Max(nhosts, naddresses);
	for (int i = 0; i < resolve->nhosts; i++)
	{
		RpHost *host = &resolve->hosts[i];

		host->host = nhosts > 0 ? hosts[i] : addresses[i];
		host->hostaddr = naddresses > 0 ? addresses[i] : "";
		host->port = nports == 0 ? "" : ports[nports > 1 ? i : 0];
		if (host->port[0] == '\0')
			host->port = DEF_PGPORT_STR;
	}
	MemoryContextSwitchTo(old);
}

/* Split a comma-separated list of at most RP_MAX_HOSTS items into copies; return their number. */
static int
split_list(const char *list, char **items)
{
	int n = 0;

	if (list == NULL)
		return 0;
	for (;;)
	{
		size_t length = strcspn(list, ",");

		Assert(n < RP_MAX_HOSTS);
		items[n++] = pnstrdup(list, length);
		if (list[length] == '\0')
			return n;
		list += length + 1;
	}
}

/* Return whether the host is a name that must be looked up. */
static bool
needs_look_up(const RpHost *host)
{
	struct in_addr v4;

	if (host->hostaddr[0] != '\0')
		return false;
	return strchr(host->host, ':') == NULL && inet_pton(AF_INET, host->host, &v4) != 1;
}

/* Start the lookup of a host's name in a thread of the C library; return false if that fails. */
static bool
host_start_lookup(RpResolve *resolve, RpHost *host)
{
	struct gaicb *list[1] = {&host->request};

	host->request.ar_name = host->host;
	host->request.ar_request = &resolve->hints;
	host->asked = getaddrinfo_a(GAI_NOWAIT, list, 1, NULL) == 0;
	return host->asked;
}

/* Return whether all lookups are done. One host with an address is enough for success. */
RpResolveStatus
rp_resolve_poll(RpResolve *resolve, char **error)
{
	const char *failed_name = NULL;
	int failed_code = 0;
	int usable = 0;

	for (int i = 0; i < resolve->nhosts; i++)
	{
		RpHost *host = &resolve->hosts[i];
		int code = host->asked ? gai_error(&host->request) : 0;

		if (code == EAI_INPROGRESS && rp_monotonic_us() < resolve->until_us)
			return RP_RESOLVE_PENDING;
		if (code == 0)
			usable++;
		else
		{
			failed_name = host->host;
			failed_code = code == EAI_INPROGRESS ? EAI_AGAIN : code;
		}
	}
	if (usable > 0)
		return RP_RESOLVE_DONE;
	*error =
		psprintf("could not resolve host name \"%s\": %s", failed_name, gai_strerror(failed_code));
	return RP_RESOLVE_FAILED;
}

/* Return whether rp_resolve_parameters sets this keyword itself. */
static bool
keyword_is_ours(const char *keyword)
{
	return strcmp(keyword, "host") == 0 || strcmp(keyword, "hostaddr") == 0 ||
		   strcmp(keyword, "port") == 0;
}

/* Build the parameter arrays for PQconnectStartParams. */
void
rp_resolve_parameters(RpResolve *resolve, int start, const char *application_name,
					  const char ***keywords, const char ***values)
{
	RpEndpoint *list = palloc(sizeof(RpEndpoint) * RP_MAX_HOSTS * RP_MAX_ADDRESSES);
	int n = endpoints(resolve, list);
	int noptions = 0;
	int at = 0;

	Assert(n > 0);
	while (resolve->options[noptions].keyword != NULL)
		noptions++;
	*keywords = palloc0(sizeof(char *) * (noptions + OWN_PARAMETERS + 1));
	*values = palloc0(sizeof(char *) * (noptions + OWN_PARAMETERS + 1));

#define PUT(k, v) ((*keywords)[at] = (k), (*values)[at++] = (v))
	for (PQconninfoOption *o = resolve->options; o->keyword != NULL; o++)
	{
		if (o->val != NULL && !keyword_is_ours(o->keyword))
			PUT(o->keyword, o->val);
	}
	PUT("host", join_list(list, n, start, offsetof(RpEndpoint, host)));
	PUT("hostaddr", join_list(list, n, start, offsetof(RpEndpoint, hostaddr)));
	PUT("port", join_list(list, n, start, offsetof(RpEndpoint, port)));
	PUT("password", rp_password_if_hidden(rp_dsn_option(resolve->options, "dbname"),
										  rp_dsn_option(resolve->options, "user")));
	/* several hosts are a node and its standbys */
	PUT("target_session_attrs", n > 1 ? "primary" : "any");
	PUT("application_name", application_name);
	PUT("client_encoding", GetDatabaseEncodingName());
	PUT("options", RP_SESSION_OPTIONS);
	/* notice a vanished server, also during a request that may take hours */
	PUT("keepalives_idle", RP_KEEPALIVE_IDLE_S);
	PUT("keepalives_interval", RP_KEEPALIVE_INTERVAL_S);
	PUT("keepalives_count", RP_KEEPALIVE_COUNT);
	PUT("tcp_user_timeout", CppAsString2(RP_VANISHED_MS));
	Assert(at <= noptions + OWN_PARAMETERS);
#undef PUT
}

/* Write all endpoints of the dsn into out; return their number. */
static int
endpoints(RpResolve *resolve, RpEndpoint *out)
{
	int n = 0;

	for (int i = 0; i < resolve->nhosts; i++)
		n += endpoints_of_host(&resolve->hosts[i], out + n);
	return n;
}

/* Write the endpoints of one host into out, one for each address, at most RP_MAX_ADDRESSES. */
static int
endpoints_of_host(RpHost *host, RpEndpoint *out)
{
	int n = 0;

	if (!host->asked)
	{
		/* without a hostaddr, the host is a literal address */
		*out = (RpEndpoint) {host->host, host->hostaddr[0] != '\0' ? host->hostaddr : host->host,
							 host->port};
		return 1;
	}
	if (gai_error(&host->request) != 0)
		return 0;
	for (struct addrinfo *a = host->request.ar_result; a != NULL && n < RP_MAX_ADDRESSES;
		 a = a->ai_next)
	{
		char text[NI_MAXHOST];

		if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST) ==
			0)
			out[n++] = (RpEndpoint) {host->host, pstrdup(text), host->port};
	}
	return n;
}

/* Join one field of all endpoints with commas, starting with endpoint number `start`. */
static const char *
join_list(const RpEndpoint *list, int n, int start, size_t field)
{
	StringInfoData joined;

	initStringInfo(&joined);
	for (int i = 0; i < n; i++)
	{
		const RpEndpoint *e = &list[(i + start) % n];

		if (i > 0)
			appendStringInfoChar(&joined, ',');
		appendStringInfoString(&joined, *(const char *const *) ((const char *) e + field));
	}
	return joined.data;
}

/* Free resolve, or leave that to a later call if a thread still uses it. */
void
rp_resolve_free(RpResolve *resolve)
{
	RpResolve **at = &abandoned;

	resolve->next = abandoned;
	abandoned = resolve;
	while (*at != NULL)
	{
		RpResolve *one = *at;
		RpResolve *next = one->next;

		if (try_free(one))
			*at = next;
		else
			at = &one->next;
	}
}

/* Free resolve and return true, unless one of its lookups is running and cannot be cancelled. */
static bool
try_free(RpResolve *resolve)
{
	for (int i = 0; i < resolve->nhosts; i++)
	{
		RpHost *host = &resolve->hosts[i];

		if (host->asked && gai_error(&host->request) == EAI_INPROGRESS &&
			gai_cancel(&host->request) == EAI_NOTCANCELED)
			return false;
	}
	for (int i = 0; i < resolve->nhosts; i++)
	{
		if (resolve->hosts[i].asked && resolve->hosts[i].request.ar_result != NULL)
			freeaddrinfo(resolve->hosts[i].request.ar_result);
	}
	PQconninfoFree(resolve->options);
	MemoryContextDelete(resolve->context);
	return true;
}
