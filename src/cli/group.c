/*
 * group.c
 *	  Asks all members of a group for their state.
 *
 * The first active node that answers is the guide. Its list of members and its findings count. A
 * node that reaches a majority is preferred, because one that is cut off takes all others for dead.
 * The program connects to each member at the address that the group has, with the user's login.
 * Spokes are shown as the guide sees them. If the option -d names a spoke, only its hubs are asked.
 * A file in the user's cache keeps these addresses, for a run in which the first node is down.
 */
#include "postgres_fe.h"

#include <sys/stat.h>
#include <unistd.h>

#include "common/hashfn.h"
#include "common/string.h"

#include "at_once.h"
#include "commands.h"
#include "files.h"
#include "group.h"
#include "hints.h"
#include "output.h"
#include "session.h"
#include "spokes.h"

/* The option -d, and the members. */
#define MAX_CONTACTS (1 + 128)

/* Columns of queries/report.sql. */
enum
{
	REPORT_DSN,
	REPORT_JSON,
	REPORT_IS_SOUND,
	REPORT_HAS_MAJORITY,
	REPORT_NAME,
	REPORT_HAS_PARTNERS
};

typedef struct Contact
{
	char *address; /* the dsn that the group has; NULL for the option -d */
	Reader reader;
	PGresult *report; /* NULL: not asked in this look */
	PGresult *feeds;  /* NULL: it has no partners */
} Contact;

struct Group
{
	Contact contacts[MAX_CONTACTS];
	int n;
	Contact *guide;
	PGresult *summary;
	char *cache; /* path, or NULL */
};

static void
contact_add(Group *group, const char *address)
{
	for (int i = 1; i < group->n; i++)
	{
		if (strcmp(group->contacts[i].address, address) == 0)
			return;
	}
	if (group->n < MAX_CONTACTS)
		group->contacts[group->n++] =
			(Contact) {pg_strdup(address), {dsn_for_member(group_dsn(group), address)}};
}

/* Return the path of the file with the members of a connection's group, or NULL. */
static char *
cache_path(PGconn *conn)
{
	StringInfo key = makeStringInfo();
	const char *base = getenv("XDG_CACHE_HOME");
	char *folder;

	if (base == NULL && getenv("HOME") == NULL)
		return NULL;
	folder = base ? psprintf("%s/replp2p", base) : psprintf("%s/.cache/replp2p", getenv("HOME"));
	for (const PQconninfoOption *part = PQconninfo(conn); part->keyword != NULL; part++)
	{
		if (strstr("hostaddr port dbname", part->keyword) != NULL)
			dsn_append(key, part->keyword, part->val);
	}
	if (pg_mkdir_p(folder, S_IRWXU) != 0)
		return NULL;
	return psprintf("%s/" UINT64_FORMAT, folder,
					hash_bytes_extended((unsigned char *) key->data, key->len, 0));
}

/* Return whether a member lets this client in. A password that it asks for is used for all. */
static bool
login_try(Group *group, const char *address)
{
	Session *member = session_try(dsn_for_member(group_dsn(group), address), true);
	bool is_open = session_is_open(member);
	StringInfo dsn = makeStringInfo();

	if (is_open)
	{
		appendStringInfoString(dsn, group_dsn(group));
		dsn_append(dsn, "password", dsn_value(member->dsn, "password"));
		group->contacts[0].reader.dsn = dsn->data;
	}
	PQfinish(member->conn);
	return is_open;
}

static void
cache_read(Group *group)
{
	FILE *file = group->cache != NULL ? fopen(group->cache, "r") : NULL;
	bool has_login = options.password;
	char *line;

	if (file == NULL)
		return;
	while ((line = pg_get_line(file, NULL)) != NULL && pg_strip_crlf(line) > 0)
	{
		has_login = has_login || login_try(group, line);
		if (has_login)
			contact_add(group, line);
	}
	fclose(file);
}

/* The program works without this file, so errors are ignored. */
static void
cache_write(const Group *group)
{
	char *draft = psprintf("%s.%d", group->cache, (int) getpid());
	FILE *file = fopen(draft, "w");

	for (int i = 1; file != NULL && i < group->n; i++)
		fprintf(file, "%s\n", group->contacts[i].address);
	if (file != NULL && (fclose(file) != 0 || rename(draft, group->cache) != 0))
		unlink(draft);
	free(draft);
}

Group *
group_open(void)
{
	Group *group = pg_malloc0(sizeof(Group));
	Session *first = session_try(dsn_from_options(options.dbname), true);

	if (sql_is_printed(first, report_sql))
		exit(EXIT_SUCCESS);
	group->contacts[group->n++].reader.dsn = first->dsn;
	group->cache = cache_path(first->conn);
	if (!session_is_open(first) && session_is_down(first))
		cache_read(group);
	else
	{
		sql_rows(session_require(first), "SET ROLE pg_monitor", NO_ARGS);
		/* a standby or a node that joins again has the extension, and becomes a node later */
		if (!extension_exists(first))
			(void) node_require(first);
	}
	PQfinish(first->conn);
	return group;
}

char *
group_dsn(const Group *group)
{
	return group->contacts[0].reader.dsn;
}

static void
contact_ask(int i, void *group)
{
	Contact *contact = &((Group *) group)->contacts[i];

	if (contact->report != NULL)
		return;
	contact->report = reader_query(&contact->reader, report_sql, NO_ARGS);
	PQclear(contact->feeds);
	contact->feeds = NULL;
	if (PQntuples(contact->report) > 0 &&
		PQgetvalue(contact->report, 0, REPORT_HAS_PARTNERS)[0] == 't')
		contact->feeds = reader_query(&contact->reader, feeds_sql, NO_ARGS);
}

/* Return how well a contact is suited as the guide; 0 if it has not answered as a node. */
static int
contact_rank(const Contact *contact)
{
	if (PQntuples(contact->report) == 0)
		return 0;
	if (PQgetvalue(contact->report, 0, REPORT_IS_SOUND)[0] != 't')
		return 1;
	if (PQgetvalue(contact->report, 0, REPORT_HAS_MAJORITY)[0] != 't')
		return 2;
	return dsn_is_spoke(PQgetvalue(contact->report, 0, REPORT_DSN)) ? 3 : 4;
}

/* Ask the contacts that have not been asked, each in a thread. Then choose the guide. */
static void
contacts_ask(Group *group)
{
	at_once(group->n, contact_ask, group);
	group->guide = &group->contacts[0];
	for (int i = 1; i < group->n; i++)
	{
		if (contact_rank(&group->contacts[i]) > contact_rank(group->guide))
			group->guide = &group->contacts[i];
	}
}

/* Return whether the program connects to the member in a row of a report. */
static bool
is_asked(const Group *group, const PGresult *report, int row)
{
	const PGresult *own = group->contacts[0].report;

	return member_is_direct(PQntuples(own) > 0 ? PQgetvalue(own, 0, REPORT_DSN) : "",
							PQgetvalue(report, row, REPORT_NAME),
							PQgetvalue(report, row, REPORT_DSN));
}

static bool
is_listed(const Group *group, const PGresult *report, const char *address)
{
	for (int i = 0; i < PQntuples(report); i++)
	{
		if (strcmp(PQgetvalue(report, i, REPORT_DSN), address) == 0)
			return is_asked(group, report, i);
	}
	return false;
}

/* Make the contacts those that the guide lists. */
static void
contacts_update(Group *group)
{
	const PGresult *list = group->guide->report;
	int before = group->n;
	int kept = 1;

	for (int i = 1; i < before; i++)
	{
		Contact *contact = &group->contacts[i];

		if (contact->report == list || is_listed(group, list, contact->address))
		{
			group->contacts[kept++] = *contact;
			continue;
		}
		PQclear(contact->report);
		PQclear(contact->feeds);
		PQfinish(contact->reader.conn);
		free(contact->reader.dsn);
		free(contact->address);
	}
	group->n = kept;
	for (int i = 0; i < PQntuples(list); i++)
	{
		if (is_asked(group, list, i))
			contact_add(group, PQgetvalue(list, i, REPORT_DSN));
	}
	if (group->cache != NULL && (kept != before || kept != group->n))
		cache_write(group);
}

/* Append an element to a text[] that lacks its closing brace. */
static void
element_append(StringInfo array, const char *text, bool only_ascii)
{
	appendStringInfoString(array, array->len > 1 ? ",\"" : "\"");
	for (; *text != '\0'; text++)
	{
		if (*text == '"' || *text == '\\')
			appendStringInfoChar(array, '\\');
		appendStringInfoChar(array, only_ascii && IS_HIGHBIT_SET(*text) ? '?' : *text);
	}
	appendStringInfoChar(array, '"');
}

/* Return a malloc'd text[] of the members that are not asked: for each its dsn, and its hubs. */
static char *
unasked_list(const Group *group)
{
	const PGresult *list = group->guide->report;
	StringInfoData array;

	initStringInfo(&array);
	appendStringInfoChar(&array, '{');
	for (int i = 0; i < PQntuples(list); i++)
	{
		char *hubs = dsn_value(PQgetvalue(list, i, REPORT_DSN), "hubs");

		if (!is_asked(group, list, i))
		{
			element_append(&array, PQgetvalue(list, i, REPORT_DSN), false);
			element_append(&array, hubs != NULL ? hubs : "", false);
		}
		free(hubs);
	}
	appendStringInfoChar(&array, '}');
	return array.data;
}

/* Let the guide combine all answers. */
static PGresult *
summary_make(Group *group, const char *previous)
{
	StringInfoData reports;
	StringInfoData errors;
	char *unasked = unasked_list(group);
	PGresult *summary;

	initStringInfo(&reports);
	initStringInfo(&errors);
	appendStringInfo(&reports, "[%s", PQgetvalue(group->guide->report, 0, REPORT_JSON));
	appendStringInfoChar(&errors, '{');
	for (int i = 0; i < group->n; i++)
	{
		const Contact *contact = &group->contacts[i];

		if (PQntuples(contact->feeds) > 0)
			appendStringInfo(&reports, ",{\"feeds\": %s}", PQgetvalue(contact->feeds, 0, 0));
		if (contact_rank(contact) > 0)
			appendStringInfo(&reports, ",%s", PQgetvalue(contact->report, 0, REPORT_JSON));
		else if (contact->address != NULL && !result_is_ok(contact->report))
		{
			element_append(&errors, contact->address, false);
			/* an error during the login can be in any encoding */
			element_append(&errors, result_message(contact->report), true);
		}
	}
	appendStringInfoChar(&reports, ']');
	appendStringInfoChar(&errors, '}');
	summary = reader_query(&group->guide->reader, summary_sql,
						   ARGS(reports.data, errors.data, previous, unasked));
	free(unasked);
	free(reports.data);
	free(errors.data);
	return summary;
}

const PGresult *
group_look(Group *group)
{
	PGresult *previous = group->summary;

	for (int i = 0; i < group->n; i++)
	{
		PQclear(group->contacts[i].report);
		group->contacts[i].report = NULL;
	}
	contacts_ask(group);
	if (contact_rank(group->guide) == 0)
		return group->guide->report;
	contacts_update(group);
	contacts_ask(group);
	group->summary =
		summary_make(group, PQntuples(previous) > 0 ? PQgetvalue(previous, 0, 0) : NULL);
	PQclear(previous);
	return group->summary;
}

const char *
group_failure(const PGresult *look)
{
	if (PQntuples(look) > 0)
		return NULL;
	return result_is_ok(look) ? "the database is not a node" : result_message(look);
}

PGresult *
group_query(Group *group, const char *sql)
{
	return reader_query(&group->guide->reader, sql, ARGS(PQgetvalue(group->summary, 0, 0)));
}

char *
group_hints_translate(Group *group, const char *summary)
{
	Reader *reader = &group->guide->reader;
	PGresult *findings = reader_query(reader, hints_read_sql, ARGS(summary));
	char *hints = hints_translate(findings);
	PGresult *result = PQntuples(findings) > 0
						   ? reader_query(reader, hints_write_sql, ARGS(summary, hints))
						   : nullptr;
	char *json = pg_strdup(PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : summary);

	PQclear(result);
	PQclear(findings);
	free(hints);
	return json;
}
