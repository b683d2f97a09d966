/*
 * table_role.c
 *	  Chooses the role that evaluates the expressions of a superuser's table.
 *
 * The code of a table runs as its owner. If that is a superuser, calls.c switches to the owner of
 * each function. But an ordinary role can also supply code that is no function. No hook sees:
 *
 *	  - the conditions of a domain,
 *	  - the default arguments of a function, which the server computes in the caller's expression,
 *	  - the expressions that a table inherits from that role's table.
 *
 * If the expressions of a superuser's table use such code, they all run as its owner. A column of a
 * domain does not count, because we do not check received values against its conditions.
 *
 * The result depends on who owns a domain, and not on what its conditions are now. The owner can
 * change these at any moment, without a lock on the table.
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
	bool has_checks;  /* also look at CHECK constraints */
	bool has_columns; /* and at the types of the columns */
	bool has_code;    /* a domain was found, or a function that is not written in C */
	List *owners;     /* the ordinary roles among the owners of the code */
	bool is_exposed;  /* some of their code runs outside of a function */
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

	if (OidIsValid(role))
		return role;
	table_add(&search, table);
	(void) expression_add(others, &search);
	return search_role(&search, rp_object_owner(RelationRelationId, table));
}

Oid
rp_tree_role(Oid table, bool is_routing)
{
	Oid role = ordinary_ancestor(table);
	Search search = {.has_checks = !is_routing};
	const ListCell *cell;

	if (OidIsValid(role))
		return role;
	foreach(cell, find_all_inheritors(table, NoLock, NULL))
	{
		Oid owner = rp_object_owner(RelationRelationId, lfirst_oid(cell));

		if (OidIsValid(owner) && !superuser_arg(owner) &&
			(!is_routing || rp_storing_runs_code(lfirst_oid(cell))))
		{
			search.owners = list_append_unique_oid(search.owners, owner);
			search.is_exposed = true;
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
	return search.is_exposed;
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
	Search search = {.has_checks = true, .has_columns = true};

	table_add(&search, table);
	search_run(&search);
	return search.has_code;
}

static bool
is_superusers(Oid relation)
{
	Oid owner = rp_object_owner(RelationRelationId, relation);

	return OidIsValid(owner) && superuser_arg(owner);
}

/* Return whether a row of a table's dependencies leads to its parent. */
static bool
is_parent(const FormData_pg_depend *row)
{
	return row->refclassid == RelationRelationId && row->objsubid == 0 && row->refobjsubid == 0 &&
		   row->refobjid != row->objid;
}

/* Return the owner of a table or of its nearest ancestor that is no superuser, or InvalidOid. */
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

/* Return whether a row of a table's dependents comes from a column or constraint that counts. */
static bool
is_part(const Search *search, const FormData_pg_depend *row)
{
	if (row->classid == AttrDefaultRelationId)
		return row->deptype == DEPENDENCY_INTERNAL; /* a generated column */
	return row->classid == ConstraintRelationId && row->deptype != DEPENDENCY_NORMAL &&
		   search->has_checks;
}

/* Add the indexes of a table. That of a constraint can depend on the table only through it. */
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

/* Add the indexes and generated columns of a table, and the partition keys above it. */
static void
table_add(Search *search, Oid table)
{
	const ListCell *cell;

	check_stack_depth();
	indexes_add(search, table);
	foreach(cell, rp_dependents(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (is_part(search, row))
			object_add(search, row->classid, row->objid);
	}
	foreach(cell, rp_dependencies(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (is_parent(row))
			table_add(search, row->refobjid);
		else if (row->objsubid == 0 || search->has_columns)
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

/* Add the functions that an expression calls, and the types of which it makes new values. */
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

/* Built-in objects use nothing of users. */
static void
object_add(Search *search, Oid class_id, Oid object)
{
	if (object >= FirstNormalObjectId)
		(void) rp_walk_add(&search->walk, class_id, object);
}

/* Count a piece of code. Returns whether it belongs to a superuser. */
static bool
code_count(Search *search, Oid owner, bool is_outside_of_functions)
{
	search->has_code = true;
	if (superuser_arg(owner))
		return true;
	search->owners = list_append_unique_oid(search->owners, owner);
	search->is_exposed |= is_outside_of_functions;
	return false;
}

/* Count a function. Returns whether the server can evaluate its parts in the caller's expression.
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
	return code_count(search, form->proowner, has_defaults) &&
		   (has_defaults || form->prolang == SQLlanguageId);
}

/* Count a type. Returns whether the search must go on to the types and conditions in it. */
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
	search->has_code |= form->typtype == TYPTYPE_COMPOSITE;
	object_add(search, RelationRelationId, form->typrelid);
	if (form->typtype != TYPTYPE_DOMAIN)
		return true;
	if (!code_count(search, form->typowner, true))
		return false;
	foreach(cell, rp_dependents(TypeRelationId, type))
	{
		const FormData_pg_depend *part = lfirst(cell);

		if (part->classid == ConstraintRelationId && part->deptype != DEPENDENCY_NORMAL)
			object_add(search, part->classid, part->objid);
	}
	return true;
}

/* What the code of an ordinary role uses is the choice of that role. So the search ends there. */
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

/* Run a search, and return the role for what it has found. */
static Oid
search_role(Search *search, Oid superuser)
{
	search_run(search);
	if (!search->is_exposed)
		return superuser;
	/* the code of the second role would get the rights of the first one */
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
