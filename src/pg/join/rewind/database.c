/*
 * database.c
 *	  Takes back void changes of the database's own properties.
 *
 * schema/roles.c copies the owner, the settings and the privileges that the sponsor has granted.
 * That leaves the default privileges, and the properties whose commands are not sent: the
 * connection limit and the comment. These can differ on purpose. So the node takes the sponsor's
 * only if a void transaction may have written their catalog row, or if it has no comment.
 *
 * Called by worker/copy.c.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "join/rewind/database.h"
#include "join/schema/schema.h"
#include "transfer/list_columns.h"

/* SQL: the row r was written between the first void transaction, $1, and the rewind. */
#define MAY_BE_VOID \
	"age(r.xmin) BETWEEN (SELECT max(age(xmin)) FROM replp2p.void_rows) AND age($1::xid8::xid)"
#define THIS_DATABASE "(SELECT oid FROM pg_database WHERE datname = current_database())"

/* Return the rest of the first text of a list that begins with these words, or NULL. */
static const char *
text_after(const RpJoinRows *rows, int column, const char *words)
{
	for (int i = 0; i < rows->nrows; i++)
	{
		if (strncmp(rp_join_text(rows, i, column), words, strlen(words)) == 0)
			return rp_join_text(rows, i, column) + strlen(words);
	}
	return NULL;
}

static void
privileges_reset(RpJoin *join, const char *name)
{
	if (text_after(rp_join_list(join, P2P_COPY_ROLES), RP_LIST_ROLE_COMMAND,
				   "REVOKE ALL ON DATABASE ") != NULL ||
		rp_catalog_execute("SELECT FROM pg_database WHERE datname = current_database()"
						   " AND datacl IS NOT NULL",
						   SPI_OK_SELECT, NULL, 0) == 0)
		return;
	rp_join_run(psprintf("REVOKE CREATE ON DATABASE %1$s FROM PUBLIC;"
						 " GRANT CONNECT, TEMPORARY ON DATABASE %1$s TO PUBLIC;"
						 " GRANT ALL ON DATABASE %1$s TO %2$s",
						 name, quote_identifier(GetUserNameFromId(rp_database_owner(), false))));
}

void
rp_take_back_database(RpJoin *join, const RpRewindCommands *commands)
{
	const char *name = quote_identifier(get_database_name(MyDatabaseId));
	const RpJoinRows *objects = rp_join_list(join, P2P_COPY_OBJECTS);
	const char *options = text_after(objects, RP_LIST_OBJECT_ADDRESS, RP_LIST_DATABASE_OPTIONS);
	const char *comment = text_after(objects, RP_LIST_OBJECT_ADDRESS, RP_LIST_DATABASE_COMMENT);
	RpArg xid = rp_arg_text(psprintf(UINT64_FORMAT, commands->first_xid));

	if (commands->first_xid == 0)
		return;
	if (rp_catalog_execute("SELECT FROM pg_database r WHERE datname = current_database()"
						   " AND " MAY_BE_VOID,
						   SPI_OK_SELECT, &xid, 1) > 0)
	{
		privileges_reset(join, name);
		if (options != NULL)
			rp_join_run(psprintf("ALTER DATABASE %s %s", name, options));
	}
	if (comment != NULL &&
		rp_catalog_execute("SELECT FROM pg_shdescription r WHERE classoid = 'pg_database'::regclass"
						   " AND objoid = " THIS_DATABASE " AND NOT " MAY_BE_VOID,
						   SPI_OK_SELECT, &xid, 1) == 0)
		rp_join_run(psprintf("COMMENT ON DATABASE %s IS %s", name, comment));
}
