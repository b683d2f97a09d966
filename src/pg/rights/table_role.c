/*
 * table_role.c
 *	  Chooses the role that evaluates the expressions of a superuser's table.
 *
 * The code of a table runs as the table's owner. If the owner is a superuser, the code of an
 * ordinary role must not get these rights. For functions, calls.c ensures this: a hook switches to
 * the owner of each function. But no hook sees the following code, which this file calls exposed:
 *
 *	  - the conditions of a domain,
 *	  - the default arguments of a function, which the server computes in the caller's expression,
 *	  - the expressions that a table inherits from an ordinary role's table.
 *
 * If the expressions of a superuser's table use exposed code, they all run as the owner of that
 * code. For example, the superuser postgres owns the table address(id, code), and apply inserts
 * (1, '10115'). Role alice owns the domain zip and the function trimmed(). Role bob owns padded().
 *
 *	  index of address on	  the index is computed as
 *	  lower(code)			  postgres
 *	  trimmed(code)			  postgres; calls.c switches to alice for the call
 *	  code::zip				  alice, who could put pg_read_file() into the condition of zip
 *	  padded(code::zip)		  no role fits: ERROR
 *
 * A column of type zip does not count, because we do not check received values against the
 * conditions of a domain. The result depends on who owns a domain, and not on what its conditions
 * are now: alice can change them at any moment, without a lock on the table.
 *
 * The entry points all work alike. They put objects into a Search, and search_run() follows
 * pg_depend from there. They differ in the objects with which they begin, and in the result that
 * they use: search_role() for those that return a role, one field of the Search for the others.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_language.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_trigger.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "rights/table_role.h"
#include "server/compat_statements.h"
#include "support/depend.h"
#include "support/replica_trigger.h"

/* A search of pg_depend for the code that some expressions can run. */
typedef struct Search
{
	RpWalk walk;
	/* Input: what table_add() adds, besides indexes, generated columns and partition keys. */
	bool with_checks;       /* the constraints of the table */
	bool with_column_types; /* the types of its columns */
	/* Results. */
	bool found_code;    /* a domain, a composite type, or a function that function_visit() counts */
	List *owners;       /* the ordinary roles among the owners of the code */
	bool found_exposed; /* some code of these roles is exposed */
} Search;

static Oid ordinary_ancestor(Oid table);
static bool is_superusers(Oid relation);
static void indexes_add(Search *search, Oid table);
static void table_add(Search *search, Oid table);
static bool expression_add(Node *node, void *search);
static void object_add(Search *search, Oid class_id, Oid object);
static void search_run(Search *search);
static Oid search_role(Search *search, Oid superuser);

Oid
rp_table_role(Oid table, Node *others)
{
	Oid role = ordinary_ancestor(table);
	Search search = {0};

	/* an ordinary role owns the table, or can give it expressions through a parent */
	if (OidIsValid(role))
		return role;
	table_add(&search, table);
	(void) expression_add(others, &search);
	return search_role(&search, rp_object_owner(RelationRelationId, table));
}

Oid
rp_tree_role(Oid table, bool only_routes)
{
	Oid role = ordinary_ancestor(table);
	Search search = {.with_checks = !only_routes};
	const ListCell *cell;

	if (OidIsValid(role))
		return role;
	foreach(cell, find_all_inheritors(table, NoLock, NULL))
	{
		Oid owner = rp_object_owner(RelationRelationId, lfirst_oid(cell));

		/*
		 * All expressions of an ordinary role's partition count as exposed code of that role. If
		 * the statement only routes a row, a partition without any code is harmless.
		 */
		if (OidIsValid(owner) && !superuser_arg(owner) &&
			(!only_routes || rp_storing_runs_code(lfirst_oid(cell))))
		{
			search.owners = list_append_unique_oid(search.owners, owner);
			search.found_exposed = true;
		}
		else
			table_add(&search, lfirst_oid(cell));
	}
	return search_role(&search, rp_object_owner(RelationRelationId, table));
}

Oid
rp_expression_role(Node *expression, Oid role)
{
	Search search = {0};

	/* an ordinary role trusts the code that it uses, as on a single server */
	if (expression == NULL || !superuser_arg(role))
		return role;
	(void) expression_add(expression, &search);
	return search_role(&search, role);
}

Oid
rp_input_role(Oid type, Oid role)
{
	Search search = {0};

	if (!superuser_arg(role))
		return role;
	object_add(&search, TypeRelationId, type);
	return search_role(&search, role);
}

Oid
rp_truncate_role(const List *rels)
{
	List *conditions = NIL;
	const ListCell *cell;

	foreach(cell, rels)
		conditions = list_concat(conditions, rp_trigger_conditions(lfirst(cell), true));
	return rp_expression_role((Node *) conditions, ((Relation) linitial(rels))->rd_rel->relowner);
}

List *
rp_trigger_conditions(Relation rel, bool for_truncate)
{
	List *conditions = NIL;

	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		const Trigger *trigger = &rel->trigdesc->triggers[i];

		if (trigger->tgqual != NULL && rp_trigger_fires_on_replica(trigger) &&
			(TRIGGER_FOR_TRUNCATE(trigger->tgtype) != 0) == for_truncate)
			conditions = lappend(conditions, stringToNode(trigger->tgqual));
	}
	return conditions;
}

bool
rp_build_is_exposed(Oid index)
{
	Search search = {0};

	if (!is_superusers(index))
		return false;
	if (get_rel_relkind(index) == RELKIND_INDEX)
		object_add(&search, RelationRelationId, index);
	else
		indexes_add(&search, index);
	search_run(&search);
	return search.found_exposed;
}

bool
rp_table_uses_others_code(Oid table)
{
	Search search = {0};

	if (!is_superusers(table))
		return false;
	table_add(&search, table);
	search_run(&search);
	return search.owners != NIL;
}

bool
rp_storing_runs_code(Oid table)
{
	Search search = {.with_checks = true, .with_column_types = true};

	table_add(&search, table);
	search_run(&search);
	return search.found_code;
}

static bool
is_superusers(Oid relation)
{
	Oid owner = rp_object_owner(RelationRelationId, relation);

	return OidIsValid(owner) && superuser_arg(owner);
}

/* Return whether a row of pg_depend leads from a table to its parent: both as whole relations. */
static bool
is_parent(const FormData_pg_depend *row)
{
	return row->refclassid == RelationRelationId && row->objsubid == 0 && row->refobjsubid == 0 &&
		   row->refobjid != row->objid;
}

/*
 * Return the first ordinary role among the owners of a table and of its ancestors. Return
 * InvalidOid if superusers own them all, or if the table is gone.
 */
static Oid
ordinary_ancestor(Oid table)
{
	Oid owner = rp_object_owner(RelationRelationId, table);
	const ListCell *cell;

	check_stack_depth();
	if (!OidIsValid(owner) || !superuser_arg(owner))
		return owner;
	foreach(cell, rp_dependencies(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (is_parent(row) && OidIsValid(owner = ordinary_ancestor(row->refobjid)))
			return owner;
	}
	return InvalidOid;
}

/* Return whether a dependent of a table is a generated column, or a constraint that is wanted. */
static bool
is_evaluated_part(const Search *search, const FormData_pg_depend *row)
{
	if (row->classid == AttrDefaultRelationId)
		return row->deptype == DEPENDENCY_INTERNAL; /* a plain default has DEPENDENCY_AUTO */
	/* DEPENDENCY_NORMAL can also be a foreign key that refers to the table */
	return row->classid == ConstraintRelationId && row->deptype != DEPENDENCY_NORMAL &&
		   search->with_checks;
}

/* Add the indexes of a table. The index of a constraint may depend only on that constraint. */
static void
indexes_add(Search *search, Oid table)
{
	const ListCell *cell;

	foreach(cell, rp_dependents(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (row->classid == RelationRelationId && get_rel_relkind(row->objid) == RELKIND_INDEX)
			object_add(search, RelationRelationId, row->objid);
		else if (row->classid == ConstraintRelationId)
			object_add(search, RelationRelationId, get_constraint_index(row->objid));
	}
}

/* Add the indexes and generated columns of a table, and the same for its ancestors. */
static void
table_add(Search *search, Oid table)
{
	const ListCell *cell;

	check_stack_depth();
	indexes_add(search, table);
	foreach(cell, rp_dependents(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (is_evaluated_part(search, row))
			object_add(search, row->classid, row->objid);
	}
	foreach(cell, rp_dependencies(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		/* objsubid is 0 for what the partition key uses, and else the column that has the type */
		if (is_parent(row))
			table_add(search, row->refobjid);
		else if (row->objsubid == 0 || search->with_column_types)
			object_add(search, row->refclassid, row->refobjid);
	}
}

/* Callback of check_functions_in_node(). */
static bool
call_add(Oid function, void *search)
{
	object_add(search, ProcedureRelationId, function);
	return false;
}

/*
 * Add the functions that an expression calls, and the types of the values that it computes. The
 * server checks the conditions of a domain for a new value, but not for one read from a column.
 */
static bool
expression_add(Node *node, void *search)
{
	if (node == NULL)
		return false;
	if (IsA(node, CoerceToDomain) || IsA(node, CoerceViaIO) || IsA(node, FuncExpr) ||
		rp_is_json_query(node))
		object_add(search, TypeRelationId, exprType(node));
	(void) check_functions_in_node(node, call_add, search);
	return expression_tree_walker(node, expression_add, search);
}

/* Queue an object for search_run(). Skip built-in objects, which use no code of users. */
static void
object_add(Search *search, Oid class_id, Oid object)
{
	if (object >= FirstNormalObjectId)
		(void) rp_walk_add(&search->walk, class_id, object);
}

/* Record a function or domain in the results. Return whether its owner is a superuser. */
static bool
code_count(Search *search, Oid owner, bool is_exposed)
{
	search->found_code = true;
	if (superuser_arg(owner))
		return true;
	search->owners = list_append_unique_oid(search->owners, owner);
	search->found_exposed |= is_exposed;
	return false;
}

/*
 * Count a function, unless it is written in C and has no default arguments. Return whether the
 * search must go on to the objects that the function uses.
 */
static bool
function_visit(Search *search, Oid function)
{
	HeapTuple row = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(function));
	const FormData_pg_proc *form;
	bool has_defaults;

	if (!HeapTupleIsValid(row))
		return false;
	form = (Form_pg_proc) GETSTRUCT(row);
	has_defaults = form->pronargdefaults > 0;
	if (!has_defaults && (form->prolang == ClanguageId || form->prolang == INTERNALlanguageId))
		return false;
	/* default arguments and an inlined SQL body become part of the caller's expression */
	return code_count(search, form->proowner, has_defaults) &&
		   (has_defaults || form->prolang == SQLlanguageId);
}

/* Count a type. Return whether the search must go on to the objects that the type uses. */
static bool
type_visit(Search *search, Oid type)
{
	HeapTuple row = SearchSysCacheCopy1(TYPEOID, ObjectIdGetDatum(type));
	const FormData_pg_type *form;
	const ListCell *cell;

	if (!HeapTupleIsValid(row))
		return false;
	form = (Form_pg_type) GETSTRUCT(row);
	/* a composite type can get an attribute of a domain at any moment */
	search->found_code |= form->typtype == TYPTYPE_COMPOSITE;
	object_add(search, RelationRelationId, form->typrelid);
	if (form->typtype != TYPTYPE_DOMAIN)
		return true;
	if (!code_count(search, form->typowner, true))
		return false;
	/* the conditions of a superuser's domain can use code of an ordinary role */
	foreach(cell, rp_dependents(TypeRelationId, type))
	{
		const FormData_pg_depend *part = lfirst(cell);

		if (part->classid == ConstraintRelationId && part->deptype != DEPENDENCY_NORMAL)
			object_add(search, part->classid, part->objid);
	}
	return true;
}

/*
 * Visit the queued objects, and the types, functions and operators that they use. Do not look into
 * the code of an ordinary role: that role has chosen what its code uses, and so trusts it.
 */
static void
search_run(Search *search)
{
	const ObjectAddress *object;
	const ListCell *cell;

	while ((object = rp_walk_next(&search->walk)) != NULL)
	{
		if ((object->classId == ProcedureRelationId && !function_visit(search, object->objectId)) ||
			(object->classId == TypeRelationId && !type_visit(search, object->objectId)))
			continue;
		foreach(cell, rp_dependencies(object->classId, object->objectId))
		{
			const FormData_pg_depend *row = lfirst(cell);

			if (row->refclassid == TypeRelationId || row->refclassid == ProcedureRelationId ||
				row->refclassid == OperatorRelationId)
				object_add(search, row->refclassid, row->refobjid);
		}
	}
	rp_walk_end(&search->walk);
}

/* Run a search. Return the owner of the exposed code, or `superuser` if no code is exposed. */
static Oid
search_role(Search *search, Oid superuser)
{
	search_run(search);
	if (!search->found_exposed)
		return superuser;
	/* all expressions run as one role, so code of the other role could get that role's rights */
	if (list_length(search->owners) > 1)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("a table of a superuser cannot use code of both role \"%s\" and role \"%s\"",
					   GetUserNameFromId(linitial_oid(search->owners), false),
					   GetUserNameFromId(lsecond_oid(search->owners), false)),
				errdetail("A domain, a default argument or a partition of one of them would have "
						  "to run as a superuser."),
				errhint(
					"Give these objects one owner, for example by ALTER FUNCTION. If replication "
					"is blocked, do that on this node, too, with replp2p.replicate_ddl set to "
					"\"off\"."));
	return linitial_oid(search->owners);
}
