/*
 * generations.c
 *	  Tells a role from former roles of the same name.
 *
 * A command names its author and other roles by name. On another node it can run much later. By
 * then the group may have dropped a role, and created another one of the same name. The command
 * must neither run as that role nor give it anything.
 *
 * So each name has a generation: the number of times that the group has dropped or renamed a role
 * of that name. A command carries the generation of each name that it uses, and each attempt to run
 * it compares these with the generations here:
 *
 *	  equal		 it is the same role
 *	  greater	 DROP ROLE or RENAME has not succeeded here yet. The command waits
 *	  lesser	 the role was dropped or renamed since. DROP ROLE would have undone a privilege, a
 *				 membership or an attribute, so those parts of the command are left out. Any other
 *				 command fails, and an administrator decides
 *
 * Concurrent commands that end the same generation count once. This is the causal length of
 * W. Yu and S. Rostad, "A low-cost set CRDT based on causal lengths" (2020). contrib/sim/roles
 * tries every order of events.
 *
 * replp2p.role_generations has a row for each generation that has ended. Clients and apply only
 * insert there, and the key is random, so neither waits for the other.
 *
 * That table belongs to a database, but a role belongs to the server. Another node on this server
 * can be ahead or behind, and a node that joins again has lost its table. So a role of a later
 * generation than 0 also has a mark with its generation, which counts before the table.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/jsonb.h"

#include "membership/adopted_roles.h"
#include "schema/roles/generations.h"
#include "schema/roles/named_roles.h"
#include "support/texts.h"

/* SQL: the rows g for the name "key", except those of commands that have failed here. */
#define ENDED \
	" FROM replp2p.role_generations g WHERE g.role_name = key AND NOT EXISTS (" \
	"  SELECT FROM replp2p.schema_states s WHERE s.state = 'failed'" \
	"  AND (s.author_id, s.author_epoch, s.xid, s.number)" \
	"   = (g.author_id, g.author_epoch, g.xid, g.number))"

/* SQL: the mark of the role "key", or NULL. databases is a parameter for databases_arg(). */
#define MARK(databases) \
	"(SELECT max(split_part(pair, '=', 2)::int) FROM pg_authid a" \
	" JOIN pg_db_role_setting m ON m.setrole = a.oid, unnest(m.setconfig) pair" \
	" WHERE a.rolname = key AND m.setdatabase = ANY (" databases ")" \
	" AND split_part(pair, '=', 1) = '" RP_GENERATION_SETTING "')"

/*
 * SQL: the generation of the name "key" here. If another node shares the role, only the mark says
 * which role it is. The condition restricts the rows g.
 */
#define GENERATION(databases, condition) \
	"coalesce(" MARK(databases) ", (SELECT 0 FROM pg_authid" \
								" WHERE rolname = key AND cardinality(" databases ") > 1)," \
								" (SELECT max(g.generation)" ENDED condition "), 0)"

/* A generation that a command carries, and that differs from the one here. */
typedef struct Mismatch
{
	char *name;
	bool is_ahead;   /* the command has the greater one */
	bool is_dropped; /* DROP ROLE has ended the command's generation */
} Mismatch;

static const char *name_to_mark(const RpSchemaLine *line);
static RpArg databases_arg(void);
static int32 integer_ask(RpStatement *query, const RpArg *args, int nargs);
static List *names_of(const List *roles, const char *author);
static const char *name_of(const RoleSpec *role, const char *author);
static List *mismatches_find(const RpSchemaLine *line);
static const Mismatch *mismatch_for(const List *mismatches, const char *name);
static const Mismatch *mismatch_first(const RpSchemaLine *line);
static bool statement_prune(Node *statement, const List *mismatches, const char *author);
static bool roles_prune(List **roles, const List *mismatches, const char *author);
static bool is_dropped(const List *mismatches, const char *name);

Datum
rp_generations_of(Node *statement, const char *author)
{
	static RpStatement query = {
		"SELECT jsonb_object_agg(key, " GENERATION("$2", "") ") FROM unnest($1::text[]) key",
		SPI_OK_SELECT, .is_generic = true};
	MemoryContext caller = CurrentMemoryContext;
	List *names = lcons(pstrdup(author), names_of(rp_command_named_roles(statement), author));
	RpArg args[] = {{TEXTARRAYOID, rp_texts_array(names), false}, databases_arg()};
	RpCatalog catalog;
	Jsonb *result;

	rp_catalog_open(&catalog);
	(void) rp_statement_run(&query, args, lengthof(args));
	MemoryContextSwitchTo(caller);
	result = DatumGetJsonbPCopy(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return JsonbPGetDatum(result);
}

int32
rp_generation_marked(const char *role)
{
	static RpStatement query = {"SELECT coalesce(" MARK("$2") ", 0) FROM (SELECT $1 AS key) k",
								SPI_OK_SELECT};
	RpArg args[] = {rp_arg_text(role), databases_arg()};

	return integer_ask(&query, args, lengthof(args));
}

void
rp_generation_mark(const RpSchemaLine *line)
{
	static RpStatement query = {"SELECT coalesce(($1::jsonb ->> $2::text)::int, 0)", SPI_OK_SELECT};
	const char *name = name_to_mark(line);
	RpArg args[] = {{JSONBOID, line->generations, false}, rp_arg_text(name)};
	int32 generation;

	if (name == NULL)
		return;
	generation = integer_ask(&query, args, lengthof(args));
	rp_role_mark(rp_node_current(), get_role_oid(name, false), RP_GENERATION_SETTING,
				 generation > 0 ? psprintf("%d", generation) : NULL);
}

/* Return the names of the roles that a command drops or renames. */
static List *
names_freed(const RpSchemaLine *line)
{
	return rp_command_frees_role_name(line->raw->stmt)
			   ? names_of(rp_command_roles(line->raw->stmt), line->circumstances.role)
			   : NIL;
}

void
rp_generations_keep(const RpSchemaLine *line)
{
	ListCell *cell;

	foreach(cell, names_freed(line))
	{
		Oid role = get_role_oid(lfirst(cell), true);

		if (OidIsValid(role) && rp_role_is_adopted(role) && rp_generation_marked(lfirst(cell)) == 0)
			rp_role_mark(rp_node_current(), role, RP_GENERATION_SETTING, "0");
	}
}

void
rp_generations_end(const RpSchemaLine *line)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.role_generations"
		" (author_id, author_epoch, xid, number, role_name, generation, is_dropped)"
		" SELECT $1, $2, $3, $4, key, value::int + 1, $7 FROM jsonb_each_text($5)"
		" WHERE key = ANY ($6) AND NOT EXISTS (SELECT" ENDED " AND g.generation > value::int)",
		SPI_OK_INSERT};
	Node *statement = line->raw->stmt;
	List *ended = names_freed(line);
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line),
					{JSONBOID, line->generations, false},
					{TEXTARRAYOID, rp_texts_array(ended), false},
					rp_arg_bool(IsA(statement, DropRoleStmt))};

	if (ended != NIL)
		(void) rp_statement_execute(&insert, args, lengthof(args));
}

void
rp_generations_note(const RpSchemaLine *line)
{
	/* skip_failed() may have skipped the transaction that has ended a generation */
	static RpStatement catch_up = {
		"INSERT INTO replp2p.role_generations (role_name, generation, is_dropped)"
		" SELECT key, value::int, false FROM jsonb_each_text($1) WHERE value::int > 0"
		" AND NOT EXISTS (SELECT FROM replp2p.role_generations"
		"  WHERE role_name = key AND generation >= value::int)",
		SPI_OK_INSERT, .is_generic = true};
	RpArg args[] = {{JSONBOID, line->generations, false}};

	(void) rp_statement_execute(&catch_up, args, lengthof(args));
	rp_generations_end(line);
}

bool
rp_generations_prune(RpSchemaLine *line)
{
	List *mismatches = mismatches_find(line);

	return mismatches == NIL ||
		   statement_prune(line->raw->stmt, mismatches, line->circumstances.role);
}

bool
rp_generations_are_awaited(const RpSchemaLine *line)
{
	const Mismatch *mismatch = mismatch_first(line);

	return mismatch != NULL && mismatch->is_ahead;
}

/*
 * ERROR if a command concerns a superuser in place of an ordinary role. It could give that
 * superuser an object, a member or a password.
 */
static void
superusers_check(const RpSchemaLine *line)
{
	List *names = names_of(rp_command_lending_roles(line->raw->stmt), line->circumstances.role);
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line), {TEXTARRAYOID, rp_texts_array(names)}};
	const char *name;

	if (names == NIL)
		return;
	name = rp_catalog_text(
		"SELECT coalesce(min(rolname), '') FROM replp2p.schema_log,"
		" jsonb_each_text(named_powers) JOIN pg_authid a ON rolname = key" RP_SCHEMA_LINE_WHERE
		" AND key = ANY ($5) AND value::int < " RP_POWER_OF("a.oid"),
		args, lengthof(args));
	if (name[0] != '\0')
		ereport(
			ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			errmsg("role \"%s\" is a superuser here, or can become one, but not at the origin",
				   name),
			errhint(
				"Rename the superuser here, and create an ordinary role, with "
				"replp2p.replicate_roles set to \"off\". The command is retried automatically."));
}

void
rp_generations_check(const RpSchemaLine *line)
{
	const Mismatch *mismatch = mismatch_first(line);
	const char *name = mismatch != NULL ? mismatch->name : NULL;

	if (mismatch == NULL)
	{
		superusers_check(line);
		return;
	}
	if (mismatch->is_ahead)
		ereport(
			ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("a schema change waits until role \"%s\" is dropped or renamed here", name),
			errhint(
				"See replp2p.schema_changes for the command that has failed. Replication "
				"continues automatically when that command has succeeded. If you have skipped it, "
				"drop or rename the role here, with replp2p.replicate_roles set to \"off\"."));
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("a schema change names role \"%s\", which was dropped or renamed meanwhile",
				   name),
			errdetail("It does not run for another role of that name."),
			errhint("Check the command, and make its objects the same on all nodes, with "
					"replp2p.replicate_ddl set to \"off\". Then call replp2p.skip_failed() if the "
					"command is still listed."));
}

/* Return the role to which a command gives a name, or whose mark it removes; or NULL. */
static const char *
name_to_mark(const RpSchemaLine *line)
{
	const AlterRoleSetStmt *alter = (const AlterRoleSetStmt *) line->raw->stmt;

	if (IsA(alter, AlterRoleSetStmt) && alter->database != NULL &&
		alter->setstmt->kind == VAR_RESET_ALL)
		return name_of(alter->role, line->circumstances.role);
	return rp_command_new_role_name(line->raw->stmt);
}

/* Return this database and those of the group's other nodes on this server, as an oid[]. */
static RpArg
databases_arg(void)
{
	ArrayBuildState *array = initArrayResult(OIDOID, CurrentMemoryContext, false);
	ListCell *cell;

	foreach(cell, lcons_oid(MyDatabaseId, rp_databases_beside(rp_node_current())))
		(void) accumArrayResult(array, ObjectIdGetDatum(lfirst_oid(cell)), false, OIDOID,
								CurrentMemoryContext);
	return (RpArg) {OIDARRAYOID, makeArrayResult(array, CurrentMemoryContext), false};
}

/* Run a query that returns one integer. */
static int32
integer_ask(RpStatement *query, const RpArg *args, int nargs)
{
	RpCatalog catalog;
	int32 result;

	rp_catalog_open(&catalog);
	(void) rp_statement_run(query, args, nargs);
	result = DatumGetInt32(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return result;
}

/* Return the names in a list of RoleSpec *, except for PUBLIC, as a list of char *. */
static List *
names_of(const List *roles, const char *author)
{
	List *names = NIL;
	const ListCell *cell;

	foreach(cell, roles)
	{
		const char *name = name_of(lfirst(cell), author);

		if (name != NULL)
			names = lappend(names, pstrdup(name));
	}
	return names;
}

/* Return the name of a role, or NULL for PUBLIC and ALL. */
static const char *
name_of(const RoleSpec *role, const char *author)
{
	if (role == NULL || role->roletype == ROLESPEC_PUBLIC)
		return NULL;
	return role->roletype == ROLESPEC_CSTRING ? role->rolename : author;
}

/* Return a list of Mismatch *. The generations that the command itself ends do not count. */
static List *
mismatches_find(const RpSchemaLine *line)
{
	static RpStatement query = {
		"SELECT key, value::int > here, EXISTS (SELECT" ENDED
		"  AND g.generation = value::int + 1 AND g.is_dropped)"
		" FROM jsonb_each_text($5), LATERAL (SELECT " GENERATION(
			"$6", " AND (g.author_id, g.author_epoch, g.xid, g.number)"
				  " IS DISTINCT FROM ($1, $2, $3, $4)") " OFFSET 0) h (here)"
														" WHERE value::int <> here",
		SPI_OK_SELECT, .is_generic = true};
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line),
					{JSONBOID, line->generations, false},
					databases_arg()};
	List *mismatches = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_statement_run(&query, args, lengthof(args));
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		Mismatch *mismatch = palloc_object(Mismatch);

		mismatch->name = TextDatumGetCString(rp_column(i, 1));
		mismatch->is_ahead = DatumGetBool(rp_column(i, 2));
		mismatch->is_dropped = !mismatch->is_ahead && DatumGetBool(rp_column(i, 3));
		mismatches = lappend(mismatches, mismatch);
	}
	rp_catalog_close(&catalog);
	return mismatches;
}

/* Return the mismatch for a role, or NULL. name may be NULL. */
static const Mismatch *
mismatch_for(const List *mismatches, const char *name)
{
	const ListCell *cell;

	foreach(cell, mismatches)
	{
		if (name != NULL && strcmp(((const Mismatch *) lfirst(cell))->name, name) == 0)
			return lfirst(cell);
	}
	return NULL;
}

/* Return a mismatch for the author, or for a role that the pruned command names; or NULL. */
static const Mismatch *
mismatch_first(const RpSchemaLine *line)
{
	const char *author = line->circumstances.role;
	List *mismatches = mismatches_find(line);
	const Mismatch *found = mismatch_for(mismatches, author);
	ListCell *cell;

	foreach(cell, rp_command_named_roles(line->raw->stmt))
	{
		if (found == NULL)
			found = mismatch_for(mismatches, name_of(lfirst(cell), author));
	}
	return found;
}

/* Remove dropped roles from a GRANT or REVOKE of roles. Returns whether something remains. */
static bool
memberships_prune(GrantRoleStmt *grant, const List *mismatches, const char *author)
{
	ListCell *cell;

	foreach(cell, grant->granted_roles)
	{
		if (is_dropped(mismatches, lfirst_node(AccessPriv, cell)->priv_name))
			grant->granted_roles = foreach_delete_current(grant->granted_roles, cell);
	}
	return grant->granted_roles != NIL && roles_prune(&grant->grantee_roles, mismatches, author);
}

/* The work of rp_generations_prune(). */
static bool
statement_prune(Node *statement, const List *mismatches, const char *author)
{
	switch (nodeTag(statement))
	{
		case T_GrantStmt:
			return roles_prune(&((GrantStmt *) statement)->grantees, mismatches, author);
		case T_GrantRoleStmt:
			return memberships_prune((GrantRoleStmt *) statement, mismatches, author);
		case T_DropRoleStmt:
			return roles_prune(&((DropRoleStmt *) statement)->roles, mismatches, author);
		case T_DropOwnedStmt:
			return roles_prune(&((DropOwnedStmt *) statement)->roles, mismatches, author);
		case T_CreateRoleStmt:
			return !is_dropped(mismatches, ((CreateRoleStmt *) statement)->role);
		case T_AlterRoleStmt:
		case T_AlterRoleSetStmt:
		case T_RenameStmt:
			return rp_command_roles(statement) == NIL ||
				   !is_dropped(mismatches, name_of(linitial(rp_command_roles(statement)), author));
		default:
			return true;
	}
}

/* Remove the dropped roles from a list of RoleSpec *. Returns whether some remain. */
static bool
roles_prune(List **roles, const List *mismatches, const char *author)
{
	ListCell *cell;

	foreach(cell, *roles)
	{
		if (is_dropped(mismatches, name_of(lfirst(cell), author)))
			*roles = foreach_delete_current(*roles, cell);
	}
	return *roles != NIL;
}

static bool
is_dropped(const List *mismatches, const char *name)
{
	const Mismatch *mismatch = mismatch_for(mismatches, name);

	return mismatch != NULL && mismatch->is_dropped;
}
