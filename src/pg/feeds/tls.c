/*
 * tls.c
 *	  Whether the connection with a partner needs TLS, and whether it has it.
 *
 * Unlike members, partners do not encrypt their messages. So add_partner() stores a dsn that either
 * insists on TLS, or says sslmode=disable. Only a dsn of release 0.2.0 can leave that open. It gets
 * TLS if the server has it, and otherwise both groups have a finding.
 *
 * The group that is connected to does not know the dsn. The application_name of the session tells
 * it that clear text is intended.
 */
#include "postgres.h"

#include "pgstat.h"
#include "utils/guc.h"

#include "feeds/tls.h"
#include "link/dsn_text.h"

#define APPLICATION "replp2p feed"
#define APPLICATION_WITHOUT_TLS APPLICATION " (sslmode=disable)"

/* Return the sslmode of a dsn. NULL: it has none, or the dsn is invalid. */
static const char *
mode_of(const char *dsn)
{
	char detail[RP_DSN_DETAIL_SIZE];
	PQconninfoOption *options;
	const char *mode = NULL;

	if (rp_dsn_parse(dsn, &options, detail) == RP_DSN_FINE &&
		(mode = rp_dsn_option(options, "sslmode")) != NULL)
		mode = pstrdup(mode);
	PQconninfoFree(options);
	return mode;
}

static bool
mode_is(const char *mode, const char *name)
{
	return mode != NULL && strcmp(mode, name) == 0;
}

static bool
mode_insists(const char *mode)
{
	return mode_is(mode, "require") || mode_is(mode, "verify-ca") || mode_is(mode, "verify-full");
}

static bool
mode_decides(const char *mode)
{
	return mode_insists(mode) || mode_is(mode, "disable");
}

static bool
mode_falls_back(const char *mode)
{
	return mode == NULL || mode_is(mode, "prefer") || mode_is(mode, "allow");
}

/* Return the sslmode of the server's environment if it insists on TLS, and otherwise `least`. */
static const char *
mode_by_default(const char *least)
{
	PQconninfoOption *options = PQconndefaults();
	const char *mode = options != NULL ? rp_dsn_option(options, "sslmode") : NULL;

	mode = mode_insists(mode) ? pstrdup(mode) : least;
	PQconninfoFree(options);
	return mode;
}

/* Return a dsn with this sslmode, or NULL if its end does not allow that. The last value counts. */
static const char *
mode_append(const char *dsn, const char *mode)
{
	for (const char *separator = " ?&"; *separator != '\0'; separator++)
	{
		const char *longer = psprintf("%s%csslmode=%s", dsn, *separator, mode);

		if (mode_is(mode_of(longer), mode))
			return longer;
	}
	return NULL;
}

const char *
rp_tls_dsn_to_store(const char *dsn, const char *former)
{
	const char *mode = mode_of(dsn);
	const char *stored;

	if (mode_decides(mode) ||
		(former != NULL && mode_falls_back(mode_of(former)) && mode_falls_back(mode)))
		return dsn;
	stored = mode == NULL ? mode_append(dsn, mode_by_default("require")) : NULL;
	if (stored == NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("a partner needs TLS, but its dsn does not insist on it"),
				errhint("Write sslmode=require or sslmode=verify-full. To send the rows in clear "
						"text, write sslmode=disable."));
	Assert(mode_insists(mode_of(stored)));
	return stored;
}

const char *
rp_tls_dsn_to_use(const char *stored)
{
	const char *mode = mode_of(stored);
	const char *dsn = NULL;

	if (mode_falls_back(mode))
		dsn = mode_append(stored, mode == NULL ? mode_by_default("prefer") : "prefer");
	return dsn != NULL ? dsn : stored;
}

const char *
rp_tls_application_name(const char *dsn)
{
	return mode_is(mode_of(dsn), "disable") ? APPLICATION_WITHOUT_TLS : APPLICATION;
}

/* libpq has no code for this. In another language, its own text is shown. */
const char *
rp_tls_error_explain(const char *error)
{
	if (strstr(error, "server does not support SSL") == NULL)
		return error;
	return psprintf("a server of the partner has no TLS. Set ssl = on there, or allow clear text "
					"by replp2p.add_partner() with sslmode=disable: %s",
					error);
}

bool
rp_tls_is_missed(PGconn *conn)
{
	PQconninfoOption *options;
	bool is_missed;

	if (PQsslInUse(conn) || PQgssEncInUse(conn))
		return false;
	options = PQconninfo(conn);
	is_missed = options == NULL || !mode_is(rp_dsn_option(options, "sslmode"), "disable");
	PQconninfoFree(options);
	return is_missed;
}

bool
rp_tls_is_missed_by_client(void)
{
	const PgBackendStatus *self = MyBEEntry;
	int family = self->st_clientaddr.addr.ss_family;

	return (family == AF_INET || family == AF_INET6) && !self->st_ssl &&
		   !(self->st_gss && self->st_gssstatus->gss_enc) &&
		   strcmp(application_name, APPLICATION_WITHOUT_TLS) != 0;
}
