/*
 * text.c
 *	  Statements without anything that only this session knows, and as text for another node.
 *
 * Parameters stay parameters in the text, so it is the same each time that a prepared statement, or a statement of a
 * function, runs. This keeps such texts, and the other node keeps the plans that it makes of them (serve/plans.c).
 *
 * A text contains names of objects. When one of them could have changed, all texts are made again. The server itself makes
 * the plan again if a table has another name, and the plan then has a new mark.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_collation.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "home/mark.h"
#include "home/text.h"
#include "support/catalog.h"
#include "support/hash_table.h"
#include "support/name_changes.h"
#include "support/owner.h"

/* Stands for session_user among the parameters, whose numbers begin at 1. */
#define SESSION_USER_ID 0

/* So many texts are kept, if they are not longer than this. Then all are forgotten. */
#define MAX_KEPT 100
#define MAX_KEPT_BYTES 8192

/* The parameters of a text. */
typedef struct Numbering
{
	List	   *ids;			/* their numbers in the original statement */
	List	   *types;			/* Oid */
} Numbering;

typedef struct TextKey
{
	int			mark;
	int			conforming;		/* standard_conforming_strings, by which the text quotes strings */
} TextKey;

typedef struct KeptText
{
	TextKey		key;
	char	   *text;
	List	   *types;			/* names */
	Numbering	numbering;
} KeptText;

static HTAB *kept = NULL;
static MemoryContext kept_context = NULL;
static uint64 kept_names = 0;	/* rp_name_changes() before the first text was made */

/* Return the value of a parameter, which must have this type. */
static ParamExternData
parameter_find(ParamListInfo params, int id, Oid type)
{
	ParamExternData found = {0};

	if (id == SESSION_USER_ID)
	{
		Name		user = palloc(NAMEDATALEN);

		namestrcpy(user, GetUserNameFromId(GetSessionUserId(), false));
		found.value = NameGetDatum(user);
		found.ptype = NAMEOID;
	}
	else if (params != NULL && id > 0 && id <= params->numParams)
		found = params->paramFetch != NULL ? *params->paramFetch(params, id, false, &found) : params->params[id - 1];
	if (!OidIsValid(found.ptype))
		elog(ERROR, "parameter $%d has no value", id);
	if (found.ptype != type)
		ereport(ERROR,
				(errcode(ERRCODE_DATATYPE_MISMATCH),
				 errmsg("type of parameter %d (%s) does not match that when preparing the plan (%s)", id,
						format_type_be(found.ptype), format_type_be(type))));
	return found;
}

/* Return a parameter, or what takes the place of one, or NULL. */
static Param *
parameter_of(Node *node)
{
	Param	   *user;

	if (IsA(node, Param) && ((Param *) node)->paramkind == PARAM_EXTERN)
		return (Param *) node;
	if (!IsA(node, SQLValueFunction) || ((SQLValueFunction *) node)->op != SVFOP_SESSION_USER)
		return NULL;
	user = makeNode(Param);
	user->paramkind = PARAM_EXTERN;
	user->paramid = SESSION_USER_ID;
	user->paramtype = NAMEOID;
	user->paramtypmod = -1;
	user->paramcollid = C_COLLATION_OID;
	return user;
}

static void
cursor_refuse(const Node *node)
{
	if (IsA(node, CurrentOfExpr))
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("WHERE CURRENT OF cannot be sent to the home of a table"),
				 errhint("Use the primary key in the condition.")));
}

/* Replace parameters by constants. */
static Node *
value_put(Node *node, void *params)
{
	const Param *param = node != NULL ? parameter_of(node) : NULL;
	ParamExternData found;
	int16		length;
	bool		by_value;

	if (node == NULL)
		return NULL;
	if (param == NULL && IsA(node, Query))
		return (Node *) query_tree_mutator((Query *) node, value_put, params, 0);
	if (param == NULL)
		return expression_tree_mutator(node, value_put, params);
	found = parameter_find(params, param->paramid, param->paramtype);
	get_typlenbyval(param->paramtype, &length, &by_value);
	return (Node *) makeConst(param->paramtype, param->paramtypmod, param->paramcollid, length, found.value,
							  found.isnull, by_value);
}

Query *
rp_query_localized(const Query *query, ParamListInfo params)
{
	return query_tree_mutator(copyObject(unconstify(Query *, query)), value_put, params, 0);
}

/* Number the parameters in the order in which they appear. Text does not tell the collation of a variable. */
static Node *
number_put(Node *node, void *context)
{
	Numbering  *numbering = context;
	Param	   *param = node != NULL ? parameter_of(node) : NULL;
	CollateExpr *collated;
	int			n = 0;

	if (node == NULL)
		return NULL;
	cursor_refuse(node);
	if (param == NULL && IsA(node, Query))
		return (Node *) query_tree_mutator((Query *) node, number_put, context, 0);
	if (param == NULL)
		return expression_tree_mutator(node, number_put, context);
	while (n < list_length(numbering->ids) && list_nth_int(numbering->ids, n) != param->paramid)
		n++;
	if (n == list_length(numbering->ids))
	{
		numbering->ids = lappend_int(numbering->ids, param->paramid);
		numbering->types = lappend_oid(numbering->types, param->paramtype);
	}
	param = copyObject(param);
	param->paramid = n + 1;
	if (param->paramcollid == get_typcollation(param->paramtype))
		return (Node *) param;
	collated = makeNode(CollateExpr);
	collated->arg = (Expr *) param;
	collated->collOid = param->paramcollid;
	collated->location = -1;
	return (Node *) collated;
}

/* Forget all texts if names can have changed, or if there is no room for another one. */
static void
kept_prepare(void)
{
	if (kept != NULL && kept_names == rp_name_changes() && hash_get_num_entries(kept) < MAX_KEPT)
		return;
	if (kept_context == NULL)
		kept_context = AllocSetContextCreate(TopMemoryContext, "replp2p texts of statements", ALLOCSET_DEFAULT_SIZES);
	kept = NULL;
	MemoryContextReset(kept_context);
	kept_names = rp_name_changes();
	kept = rp_hash_make("replp2p texts of statements", kept_context, MAX_KEPT, sizeof(TextKey), sizeof(KeptText));
}

/* Keep a text, if it has parameters: it may come again. */
static void
text_keep(const KeptText *text)
{
	KeptText	copy = *text;
	MemoryContext old;

	if (text->numbering.ids == NIL || strlen(text->text) > MAX_KEPT_BYTES)
		return;
	old = MemoryContextSwitchTo(kept_context);
	copy.text = pstrdup(text->text);
	copy.types = copyObject(text->types);
	copy.numbering.ids = list_copy(text->numbering.ids);
	copy.numbering.types = list_copy(text->numbering.types);
	*(KeptText *) hash_search(kept, &copy.key, HASH_ENTER, NULL) = copy;
	MemoryContextSwitchTo(old);
}

/* Return the text of a marked statement, and its parameters without their values. *recurs: it was kept. */
static KeptText
text_find(const PlannedStmt *plan, bool *recurs)
{
	KeptText	text = {{rp_mark_number(plan), strcmp(GetConfigOption("standard_conforming_strings", false, false), "on") == 0}};
	const KeptText *found = kept != NULL && kept_names == rp_name_changes() ? hash_search(kept, &text.key, HASH_FIND, NULL) : NULL;
	ListCell   *cell;
	Query	   *copy;
	RpOwner		before;

	*recurs = found != NULL;
	if (found != NULL)
		return *found;
	kept_prepare();
	copy = query_tree_mutator(copyObject(unconstify(Query *, rp_marked_query(plan))), number_put, &text.numbering, 0);
	rp_owner_begin_pinned(GetUserId(), &before);	/* the text depends on settings */
	text.text = pg_get_querydef(copy, false);
	foreach(cell, text.numbering.types)
		text.types = lappend(text.types, makeString(format_type_be_qualified(lfirst_oid(cell))));
	rp_owner_end(&before);
	text_keep(&text);
	return text;
}

char *
rp_text_of_scan(Oid relation, const List *columns, List *conditions)
{
	StringInfoData text;
	ListCell   *cell;

	initStringInfo(&text);
	appendStringInfoString(&text, "SELECT ");
	foreach(cell, columns)
		appendStringInfo(&text, "%s%s", foreach_current_index(cell) > 0 ? ", " : "",
						 quote_identifier(get_attname(relation, (AttrNumber) lfirst_int(cell), false)));
	appendStringInfo(&text, " FROM ONLY %s", rp_relation_name(relation));
	if (conditions != NIL)
		appendStringInfo(&text, " WHERE %s", rp_text_of_expression(relation, (Node *) make_ands_explicit(conditions)));
	return text.data;
}

char *
rp_text_of_expression(Oid relation, Node *expression)
{
	RpOwner		before;
	char	   *text;

	rp_owner_begin_pinned(GetUserId(), &before);
	text = deparse_expression(expression, deparse_context_for(get_rel_name(relation), relation), false, false);
	rp_owner_end(&before);
	return text;
}

/* check_functions_in_node() callback. */
static bool
is_temporary_function(Oid function, void *context)
{
	(void) context;
	return isTempNamespace(get_func_namespace(function));
}

/* Return whether a type is one of this session. */
static bool
is_temporary_type(Oid type)
{
	Oid			element = get_element_type(type);
	HeapTuple	tuple = SearchSysCache1(TYPEOID, ObjectIdGetDatum(OidIsValid(element) ? element : type));
	bool		is_temporary = HeapTupleIsValid(tuple) && isTempNamespace(((Form_pg_type) GETSTRUCT(tuple))->typnamespace);

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return is_temporary;
}

/* query_tree_walker() callback. */
static bool
uses_temporary(Node *node, void *context)
{
	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, uses_temporary, context, QTW_EXAMINE_RTES_BEFORE);
	if (IsA(node, RangeTblEntry))
		return ((RangeTblEntry *) node)->rtekind == RTE_RELATION &&
			isTempNamespace(get_rel_namespace(((RangeTblEntry *) node)->relid));
	if (IsA(node, Const) && ((Const *) node)->consttype == REGCLASSOID && !((Const *) node)->constisnull &&
		isTempNamespace(get_rel_namespace(DatumGetObjectId(((Const *) node)->constvalue))))
		return true;
	if ((IsA(node, Const) || IsA(node, Param) || IsA(node, FuncExpr) || IsA(node, RelabelType) || IsA(node, CoerceViaIO) ||
		 IsA(node, ArrayCoerceExpr) || IsA(node, CoerceToDomain) || IsA(node, RowExpr)) && is_temporary_type(exprType(node)))
		return true;
	return check_functions_in_node(node, is_temporary_function, NULL) || expression_tree_walker(node, uses_temporary, context);
}

bool
rp_query_is_private(const Query *query)
{
	Oid			temporary;
	Oid			toast;

	GetTempNamespaceState(&temporary, &toast);
	return OidIsValid(temporary) && uses_temporary((Node *) unconstify(Query *, query), NULL);
}

bool
rp_text_is_plain(Oid type)
{
	switch (type)
	{
		case BOOLOID:
		case INT2OID:
		case INT4OID:
		case INT8OID:
		case OIDOID:
		case NUMERICOID:
		case TEXTOID:
		case VARCHAROID:
		case BPCHAROID:
		case NAMEOID:
		case UUIDOID:
			return true;
		default:
			return false;
	}
}

void
rp_text_make(const PlannedStmt *plan, ParamListInfo params, RpText *text)
{
	const KeptText found = text_find(plan, &text->recurs);
	RpOwner		before;
	bool		pins = false;
	ListCell   *id;
	ListCell   *type;

	text->text = found.text;	/* the plan gets a copy */
	text->types = copyObject(found.types);
	text->values = NIL;
	foreach(type, found.numbering.types)
		pins |= !rp_text_is_plain(lfirst_oid(type));
	if (pins)
		rp_owner_begin_pinned(GetUserId(), &before);
	forboth(id, found.numbering.ids, type, found.numbering.types)
	{
		ParamExternData value = parameter_find(params, lfirst_int(id), lfirst_oid(type));
		Oid			output;
		bool		is_varlena;

		getTypeOutputInfo(value.ptype, &output, &is_varlena);
		text->values = lappend(text->values, value.isnull ? NULL : makeString(OidOutputFunctionCall(output, value.value)));
	}
	if (pins)
		rp_owner_end(&before);
}
