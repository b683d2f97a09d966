/*
 * compat_statements.h
 *	  Differences between server versions: the parse trees of statements.
 */
#ifndef RP_SERVER_COMPAT_STATEMENTS_H
#define RP_SERVER_COMPAT_STATEMENTS_H

#include "postgres.h"

#include "catalog/pg_attribute.h"
#include "commands/defrem.h"
#include "nodes/parsenodes.h"

/*
 * Whether a generated column of a child table must also be a generated column in the parent table.
 * Before PostgreSQL 16, the parent's column must not be generated.
 */
#define RP_PARENT_GENERATES_TOO (PG_VERSION_NUM >= 160000)

/*
 * Remove the options, such as ADMIN OPTION, from a GRANT or REVOKE of a role. The statement then
 * applies to the whole membership. PostgreSQL 16 and later have several options.
 */
static inline void
rp_grant_role_options_clear(GrantRoleStmt *statement)
{
#if PG_VERSION_NUM >= 160000
	statement->opt = NIL;
#else
	statement->admin_opt = false;
#endif
}

/* Return the value of pg_attribute.attgenerated for a GENERATED constraint. */
static inline char
rp_generated_kind(const Constraint *constraint)
{
#if PG_VERSION_NUM >= 180000
	return constraint->generated_kind;
#else
	return ATTRIBUTE_GENERATED_STORED;
#endif
}

/* The statement type of CLUSTER. PostgreSQL 19 has renamed it, and uses it for REPACK, too. */
#if PG_VERSION_NUM >= 190000
#define RP_T_REPACK_STMT T_RepackStmt
#else
#define RP_T_REPACK_STMT T_ClusterStmt
#endif

/*
 * Return the table of a REPACK (CONCURRENTLY) command, or NULL for any other command. REPACK
 * (CONCURRENTLY) exists in PostgreSQL 19, and gives the rewritten rows a new xmin. Plain REPACK,
 * VACUUM FULL and CLUSTER keep the xmin of each row.
 */
static inline RangeVar *
rp_recopied_table(Node *statement)
{
#if PG_VERSION_NUM >= 190000
	RepackStmt *repack = (RepackStmt *) statement;
	bool concurrently = false;
	ListCell *cell;

	if (!IsA(statement, RepackStmt) || repack->relation == NULL)
		return NULL;
	foreach(cell, repack->params)
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "concurrently") == 0)
			concurrently = defGetBoolean(option);
	}
	return concurrently ? repack->relation->relation : NULL;
#else
	return NULL;
#endif
}

/*
 * Return the table of a CLUSTER command, or of a REPACK command on PostgreSQL 19. Set *index to the
 * name of the index that the command names, or to NULL if it names none. A plain REPACK does not
 * order the rows, but its table is returned too, with *index set to NULL.
 *
 * Returns NULL for any other command, and for a command that names no table. *index may then be
 * left unchanged.
 */
static inline RangeVar *
rp_ordered_table(Node *statement, const char **index)
{
#if PG_VERSION_NUM >= 190000
	RepackStmt *repack = (RepackStmt *) statement;

	if (!IsA(statement, RepackStmt) || repack->relation == NULL)
		return NULL;
	*index = repack->indexname;
	return repack->relation->relation;
#else
	if (!IsA(statement, ClusterStmt))
		return NULL;
	*index = ((ClusterStmt *) statement)->indexname;
	return ((ClusterStmt *) statement)->relation;
#endif
}

/* Whether a node is JSON_VALUE() or the like, whose RETURNING clause needs no node for its cast. */
#if PG_VERSION_NUM >= 170000
#define rp_is_json_query(node) IsA(node, JsonExpr)
#else
#define rp_is_json_query(node) false
#endif

#endif /* RP_SERVER_COMPAT_STATEMENTS_H */
