/*
 * full_resync.c
 *	  Drops the group's objects for a full resync: a rewind that copies the whole database.
 *
 * replp2p._group_objects() says what goes. Excluded tables and other local objects stay. So do the
 * schemas, extensions and enums that the sponsor has, too, because local objects often need them.
 *
 * One transaction drops the objects, creates those of the sponsor, and copies all rows. So nothing
 * is dropped if that fails, and the transaction can carry over what no sponsor has: how far this
 * node has used its share of each sequence, its replicas of placed tables, and its publications.
 *
 * Called by copy.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "nodes/makefuncs.h"
#include "parser/parse_type.h"
#include "utils/builtins.h"

#include "join/rewind/full_resync.h"
#include "join/rewind/publications.h"
#include "join/rewind/saved_replicas.h"
#include "join/rewind/take_back.h"
#include "join/schema/schema.h"
#include "schema/touched.h"
#include "sequences/copy.h"
#include "support/settings.h"
#include "support/texts.h"
#include "tables/dropped.h"
#include "transfer/list_columns.h"

/* replp2p._group_objects() misses a transform or a language that needs only built-in functions. */
static const char going_sql[] =
	"SELECT * FROM replp2p._group_objects($1) UNION SELECT *, '' FROM ("
	" SELECT tableoid, oid FROM pg_transform UNION SELECT tableoid, oid FROM pg_language"
	" EXCEPT SELECT classid, objid FROM pg_depend EXCEPT TABLE replp2p.local_objects) o"
	" WHERE oid >= 16384";

/* Return the objects that go. `there` has those of the sponsor. */
static ObjectAddresses *
objects_find(const RpArg *there)
{
	ObjectAddresses *objects = new_object_addresses();
	StringInfo blockers = makeStringInfo();
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(going_sql, SPI_OK_SELECT, there, 1);
	for (uint64 i = 0; i < n; i++)
	{
		ObjectAddress object = {DatumGetObjectId(rp_column(i, 1)),
								DatumGetObjectId(rp_column(i, 2))};
		const char *dependent = TextDatumGetCString(rp_column(i, 3));

		if (dependent[0] != '\0')
			appendStringInfo(blockers, "%s%s depends on %s", blockers->len > 0 ? "; " : "",
							 dependent, getObjectDescription(&object, false));
		add_exact_object_address(&object, objects);
	}
	rp_catalog_close(&catalog);
	if (blockers->len > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("local objects prevent a fresh copy: %s", blockers->data),
				errhint("Note their definitions. Then remove these dependencies, in a session with "
						"SET replp2p.replicate_ddl = off. The server log has the whole list."));
	return objects;
}

/* An extension that a command of the group has updated is not local, even if it once was. */
static void
extensions_share(const RpRewindCommands *commands)
{
	RpArg names = rp_arg_text(rp_texts_join(commands->extensions));

	(void) rp_catalog_execute(
		"DELETE FROM replp2p.local_objects WHERE (class, object) IN"
		" (SELECT tableoid, oid FROM pg_extension WHERE extname = ANY ($1::name[]))",
		SPI_OK_DELETE, &names, 1);
}

RpSaved
rp_full_resync_drop(RpJoin *join, const RpRewindCommands *commands)
{
	RpArg there = rp_join_column(rp_join_list(join, P2P_COPY_OBJECTS), RP_LIST_OBJECT_ADDRESS);
	List *published = rp_publications_clear(join, commands);
	ObjectAddresses *objects;
	RpSaved saved = {rp_sequences_save(), rp_replicas_save(), published};

	if (!rp_apply_ddl)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot copy the database afresh while replp2p.apply_ddl is off"),
				errhint("Turn the setting on until this node is ready."));
	extensions_share(commands);
	objects = objects_find(&there);
	performMultipleDeletions(objects, DROP_CASCADE,
							 PERFORM_DELETION_INTERNAL | PERFORM_DELETION_QUIETLY);
	CommandCounterIncrement();
	rp_dropped_forget();
	/* pg_dump expects this schema as a new database has it */
	if (rp_catalog_execute("SELECT WHERE 'schema {public}' = ANY ($1)", SPI_OK_SELECT, &there, 1) >
		0)
	{
		rp_join_run("CREATE SCHEMA IF NOT EXISTS public");
		rp_join_run("ALTER SCHEMA public OWNER TO pg_database_owner");
		rp_join_run("COMMENT ON SCHEMA public IS 'standard public schema'");
	}
	return saved;
}

/* Return the relation of a COMMENT or SECURITY LABEL, or NULL. */
static RangeVar *
labeled_relation(ObjectType type, Node *object)
{
	if (!IsA(object, List) || type == OBJECT_CAST || type == OBJECT_TRANSFORM ||
		type == OBJECT_DOMCONSTRAINT || list_length((List *) object) < 2)
		return NULL;
	return makeRangeVarFromNameList(list_truncate(list_copy((List *) object), 2));
}

/* Return the relation that a statement of pg_dump is about, or NULL. */
static RangeVar *
statement_relation(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_CreateStmt:
			return ((CreateStmt *) statement)->relation;
		case T_AlterTableStmt:
			return ((AlterTableStmt *) statement)->relation;
		case T_CreateSeqStmt:
			return ((CreateSeqStmt *) statement)->sequence;
		case T_AlterSeqStmt:
			return ((AlterSeqStmt *) statement)->sequence;
		case T_IndexStmt:
			return ((IndexStmt *) statement)->relation;
		case T_CreateTrigStmt:
			return ((CreateTrigStmt *) statement)->relation;
		case T_CreatePolicyStmt:
			return ((CreatePolicyStmt *) statement)->table;
		case T_RuleStmt:
			return ((RuleStmt *) statement)->relation;
		case T_CreateStatsStmt:
			return linitial(((CreateStatsStmt *) statement)->relations);
		case T_CommentStmt:
			return labeled_relation(((CommentStmt *) statement)->objtype,
									((CommentStmt *) statement)->object);
		case T_SecLabelStmt:
			return labeled_relation(((SecLabelStmt *) statement)->objtype,
									((SecLabelStmt *) statement)->object);
		case T_GrantStmt:
			statement = linitial(((GrantStmt *) statement)->objects);
			return IsA(statement, RangeVar) ? (RangeVar *) statement : NULL;
		default:
			return NULL;
	}
}

static bool
is_for_excluded_table(Node *statement)
{
	const RangeVar *name = statement_relation(statement);

	return name != NULL && name->schemaname != NULL &&
		   rp_touched_is_here_only(rp_table_of(name->schemaname, name->relname));
}

/* Return the kind and name of the object that a statement creates, if that has stayed. */
static const char *
kept_object(const Node *statement)
{
	const CreateSchemaStmt *schema = (const CreateSchemaStmt *) statement;
	const CreateEnumStmt *type = (const CreateEnumStmt *) statement;

	if (IsA(schema, CreateSchemaStmt) && OidIsValid(get_namespace_oid(schema->schemaname, true)))
		return psprintf("SCHEMA %s", quote_identifier(schema->schemaname));
	if (IsA(type, CreateEnumStmt) &&
		OidIsValid(LookupTypeNameOid(NULL, makeTypeNameFromNameList(type->typeName), true)))
		return psprintf("TYPE %s", NameListToQuotedString(type->typeName));
	return NULL;
}

List *
rp_full_resync_statements(List *statements)
{
	ListCell *cell;

	foreach(cell, statements)
	{
		Node *tree = ((RpJoinStatement *) lfirst(cell))->tree;
		const char *kept = kept_object(tree);

		if (kept != NULL)
			lfirst(cell) = linitial(rp_join_statements(psprintf("COMMENT ON %s IS NULL", kept)));
		else if (is_for_excluded_table(tree))
			statements = foreach_delete_current(statements, cell);
	}
	return statements;
}

/*
 * Return the sponsor's version of an extension, or NULL if this server cannot install it. Servers
 * can have different versions on purpose. But an update must count on all nodes or on none.
 */
static const char *
version_choose(const RpJoinRows *facts, const char *extension, const RpRewindCommands *commands)
{
	for (int i = 0; i < facts->nrows; i++)
	{
		const char *version = rp_join_text(facts, i, RP_LIST_FACT_VERSION);
		RpArg args[] = {rp_arg_text(extension), rp_arg_text(version)};

		if (strcmp(rp_join_text(facts, i, RP_LIST_FACT_EXTENSION), extension) != 0)
			continue;
		if (rp_catalog_execute(
				"SELECT FROM pg_extension WHERE extname = $1 AND extversion = $2 UNION ALL"
				" SELECT FROM pg_available_extension_versions WHERE name = $1 AND version = $2",
				SPI_OK_SELECT, args, lengthof(args)) > 0)
			return version;
		if (rp_texts_contain(rp_texts_sorted(commands->extensions), extension))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("version %s of extension \"%s\" is not installed on this server",
						   version, extension),
					errhint("Install the files of that version here, or update the extension on "
							"the leader to a version that all servers have."));
		break;
	}
	return NULL;
}

void
rp_full_resync_versions_pin(RpJoin *join, List *statements, const RpRewindCommands *commands)
{
	const RpJoinRows *facts = rp_join_list(join, P2P_COPY_EXTENSION_FACTS);
	const ListCell *cell;

	foreach(cell, statements)
	{
		RpJoinStatement *statement = lfirst(cell);
		const CreateExtensionStmt *create = (CreateExtensionStmt *) statement->tree;
		const char *version = IsA(create, CreateExtensionStmt)
								  ? version_choose(facts, create->extname, commands)
								  : NULL;

		if (version != NULL)
			statement->text =
				psprintf("%s VERSION %s", statement->text, quote_literal_cstr(version));
	}
}

void
rp_full_resync_restore(RpJoin *join, const RpSaved *saved)
{
	rp_take_back_privileges(join);
	rp_sequences_resume(saved->sequences);
	rp_replicas_restore(saved->replicas);
	rp_publications_restore(saved->published);
}
