/*
 * conversion.c
 *	  Converts values of a column whose type has changed since they were written.
 *
 * ALTER TABLE ... TYPE converts the rows that exist on a node. A row that was written elsewhere
 * before that, and arrives later, has a value of the old type. It is read by the functions of the
 * old type, and is then converted as the existing rows were. That repeats the casts and the USING
 * expression of each later command that has changed the type, under the settings of the command's
 * session, such as TimeZone. Values that are read from a log are converted in the same way.
 *
 * For example, b inserts a row with the integers price = 254 and tax = 1. Meanwhile a runs
 *
 *	  ALTER TABLE items ALTER price TYPE numeric USING price / 100.0 + tax;
 *	  ALTER TABLE items ALTER price TYPE numeric(8,1);
 *
 * Each command leaves a record, which schema/late_rows/retype.c writes. In this file, a "change" is
 * such a record (RpTypeChange), never a change of a row. When the row arrives, a has these two:
 *
 *	  types						 using				before_using  sources
 *	  integer, numeric			 $1 / 100.0 + $2	1			  where the row has tax
 *	  numeric, numeric(8,1)		 none
 *
 * conversion_make() turns the changes into Steps, and rp_conversion_run() runs those for a value:
 *
 *	  read		the sent value, as integer									254
 *	  step 1	the expression: $1 is the value, and $2 the "input" tax		3.54
 *	  step 2	the cast to numeric(8,1)									3.5
 *
 * An input has a conversion of its own, because its column may have changed, too. A cast to the
 * type that the value has already makes no step.
 *
 * Further words:
 *
 *	  fill		the value of a column that was added after the row was written: the value that the
 *				existing rows got. Later changes of that column convert it like a sent value
 *	  reshape	a change that keeps the type, but alters the text of its values. After ALTER TYPE
 *				mood RENAME VALUE 'sad' TO 'low', a sent 'sad' must be read as 'low' (reshape.c)
 *	  code		a fingerprint of the user-defined functions that an expression or a cast calls
 *				(expression_code.h). If it differs from the recorded one, the result could differ
 *				from that of the existing rows, and the value is refused
 *
 * If nothing is known of a command, because a user has run it on each node without replication, the
 * value is converted directly to the type that the column has now. If the result depends on
 * settings, such a value is refused.
 *
 * A change names its types, and any role could take the name of a dropped type. So a type "counts"
 * only if it belongs to the table's owner or to a superuser (sent_type.c). A value whose type does
 * not count, or does not exist any more, is read as text, which "stands in" for that type. An
 * expression that does more with such a value than take its text then fails.
 *
 * The role that runs the code of a table is chosen by what the table contains now
 * (rights/table_role.c). That does not cover the old types and the expression, whose functions can
 * belong to other roles. So each step chooses its own role, in step_run().
 *
 * Called by rows/map_build.c for each column of a received table, and by rows/row_decode.c and
 * rows/row_body.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_coerce.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "parser/parse_param.h"
#include "parser/parser.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "query/published.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "server/now.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "support/user_settings.h"
#include "values/conversion.h"
#include "values/datum_binary.h"
#include "values/datum_parse.h"
#include "values/expression_code.h"
#include "values/expression_types.h"
#include "values/reshape.h"
#include "values/sent_type.h"
#include "values/type_change.h"

/* A part of a conversion: the casts of one command, or its expression. */
typedef struct Step
{
	Oid from;
	Oid to;
	int32 to_typmod;
	Expr *cast;            /* of parameter 1; NULL: `using` is not analyzed yet */
	const char *using;     /* the text of an expression; "": it cannot be repeated; NULL: none */
	const char *code;      /* the fingerprint of `using`, when the command ran */
	List *needs;           /* rp_expression_types() of `using`, when the command ran */
	List *collations;      /* char *, of the parameters of `using`; "": none */
	const char *cast_code; /* the fingerprint of the cast after `using`, when the command ran */
	List *inputs;          /* RpConversion *, for $2, $3 ...; NULL: the row lacks that column */
	List *settings;        /* of the command, char *: name, value, name, value ... */
	bool depends;          /* on settings that are not known */
	ExprState *state;      /* NULL: not needed yet */
	ExprContext *context;
	const char *author; /* of `using` */
} Step;

struct RpConversion
{
	Oid from; /* base type in which the value was sent */
	Oid to;
	int source;     /* of an input: the sent column; -1: `fill` */
	P2pValue fill;  /* the value of a row that did not have the column */
	bool computes;  /* a step evaluates USING, so the result can depend on the rest of the row */
	bool malformed; /* one of the changes is malformed; then every value is refused */
	bool reshaped_later; /* a reshape follows a USING expression; then every step is refused */
	bool casts_differ;   /* from those that the commands have used */
	char column[NAMEDATALEN];
	List *reshapes; /* RpReshape *, applied to the sent text before it is read */
	List *steps;    /* Step * */
	/* if a value cannot be converted; NULL if a schema change has changed the type */
	const char *hint;
};

static const RpChangedType as_text = {TEXTOID, -1, true};

/* A column, as it is or was. */
typedef struct Target
{
	Oid table;
	const char *column;
	RpChangedType type;
	const char *sent_as; /* the name of the type in which values were sent, or NULL */
} Target;

static RpConversion *conversion_make(Oid from, const List *changes, const Target *target);
static RpConversion *fill_make(const char *array, const List *changes, const Target *target);
static void casts_add(RpConversion *conversion, const RpTypeChange *change, List *types,
					  RpChangedType *type);
static void using_add(RpConversion *conversion, const RpTypeChange *change, Oid table,
					  RpChangedType *type);
static Node *cast_make(Node *value, const RpChangedType *to, bool is_using);
static Node *io_cast_make(Node *value, Oid to);
static bool is_date(Oid type);
static Datum value_read(const RpConversion *conversion, const P2pValue *value);
static Datum step_run(const RpConversion *conversion, Step *step, NullableDatum *value,
					  const P2pValue *row);
static Datum array_read(const char *array, const RpChangedType *type, const char *column);

/* The arguments of conversion_make() or fill_make(), and the result. */
typedef struct Making
{
	const List *changes;
	const Target *target;
	bool fills;
	Oid from;
	const char *array;
	RpConversion *made;
} Making;

/* Callback of rp_attempt(). */
static void
making_run(void *arg)
{
	Making *making = arg;

	making->made = making->fills ? fill_make(making->array, making->changes, making->target)
								 : conversion_make(making->from, making->changes, making->target);
}

/*
 * Create a conversion. If one of its changes is malformed, the ERROR comes only when a value is
 * converted. Scans of the change logs create conversions, too, and apply cannot skip a scan. So an
 * ERROR here would stop the replication of all other tables.
 */
static RpConversion *
making_try(Making *making)
{
	if (making->changes == NIL)
		making_run(making);
	else if (!rp_attempt(making_run, making))
	{
		making->made = palloc0_object(RpConversion);
		/* rows/map_build.c would at once run the conversion of a fill that does not compute */
		making->made->malformed = making->made->computes = true;
	}
	return making->made;
}

/* Return whether values were sent under the name of this type, including its modifier. */
static bool
is_sent_as(const Target *target, const RpChangedType *type)
{
	P2pColumn own;

	rp_sent_type_set(&own, type->id, type->typmod);
	return target->sent_as != NULL && strcmp(own.type, target->sent_as) == 0;
}

RpConversion *
rp_conversion_make(const P2pColumn *sent, const List *changes, Form_pg_attribute att)
{
	Target target = {att->attrelid,
					 NameStr(att->attname),
					 {att->atttypid, att->atttypmod},
					 sent->type};
	int32 typmod = att->atttypmod;
	RpConversion *conversion;
	Oid from;

	if (sent->type[0] == '\0') /* this node has described its own table (conflict/displaced.c) */
		return NULL;
	if (changes == NIL && is_sent_as(&target, &target.type))
		return NULL;
	from = rp_sent_base_type(sent->type, att->attrelid);
	/*
	 * the column's input function suffices: the sent type is unknown, or no modifier must be
	 * applied
	 */
	if (changes == NIL &&
		(!OidIsValid(from) || (from == getBaseTypeAndTypmod(att->atttypid, &typmod) && typmod < 0)))
		return NULL;
	conversion = making_try(&(Making) {changes, &target, .from = from});
	if (changes == NIL)
		conversion->hint =
			psprintf("Column \"%s\" has type %s on the node that wrote the row, and type %s here. "
					 "Give it the same type on all nodes.",
					 conversion->column,
					 from == getBaseType(att->atttypid) ? sent->type : format_type_be(from),
					 format_type_with_typemod(att->atttypid, att->atttypmod));
	return conversion;
}

RpConversion *
rp_fill_conversion(Form_pg_attribute att, const char *array, const List *changes)
{
	Target target = {att->attrelid, NameStr(att->attname), {att->atttypid, att->atttypmod}};

	return making_try(&(Making) {changes, &target, .fills = true, .array = array});
}

bool
rp_conversion_computes(const RpConversion *conversion)
{
	return conversion != NULL && conversion->computes;
}

/* Return whether values were sent in exactly the old type of a change. from: their base type. */
static bool
is_sent_as_old_type(const Target *target, Oid from, const RpTypeChange *change)
{
	return change->types != NIL &&
		   getBaseType(((RpChangedType *) linitial(change->types))->id) == from &&
		   is_sent_as(target, linitial(change->types));
}

/*
 * Build the steps that lead through the changes to the target's type. from: the base type in which
 * values were sent; InvalidOid: they are read as text.
 */
static RpConversion *
conversion_make(Oid from, const List *changes, const Target *target)
{
	RpConversion *conversion = palloc0_object(RpConversion);
	RpChangedType type = OidIsValid(from) ? (RpChangedType) {from, -1} : as_text;
	const char *code_then = "";
	const char *code_now = "";
	const ListCell *cell;

	check_stack_depth();
	conversion->from = type.id;
	conversion->to = target->type.id;
	strlcpy(conversion->column, target->column, NAMEDATALEN);
	foreach(cell, changes)
	{
		RpTypeChange change;

		rp_type_change_read(lfirst(cell), target->table, &change);

		/*
		 * A stored value can exceed the modifier of its column, and ALTER TABLE does not apply the
		 * old modifier to it. A cast to the old type would, and so could alter or refuse a value
		 * that the origin keeps. To avoid that cast, take the value to have the old type already.
		 * That is right only if it was sent in that type, and no step has converted it since.
		 */
		if (conversion->steps == NIL && is_sent_as_old_type(target, from, &change))
			type = *(RpChangedType *) linitial(change.types);
		/* value_read() reshapes only the sent text, and cannot reach the result of USING */
		if (change.reshape != NULL && conversion->computes)
			conversion->reshaped_later = true;
		else if (change.reshape != NULL)
			conversion->reshapes = lappend(conversion->reshapes, change.reshape);
		if (change.using != NULL)
			using_add(conversion, &change, target->table, &type);
		else
		{
			casts_add(conversion, &change, change.types, &type);
			code_then = psprintf("%s%s", code_then, change.cast_code);
		}
	}
	/* this adds a step only if the changes have not led to the target's type */
	casts_add(conversion, &(RpTypeChange) {0},
			  list_make1(unconstify(RpChangedType *, &target->type)), &type);

	/*
	 * Compare the casts of the steps with those that the commands have recorded. A USING expression
	 * adds to neither side: its step has no cast yet, and using_analyze() checks it later. A cast
	 * that no command has made adds to code_now only, so it is refused if it has a fingerprint.
	 */
	foreach(cell, conversion->steps)
		code_now = psprintf("%s%s", code_now, rp_cast_code((Node *) ((Step *) lfirst(cell))->cast));
	conversion->casts_differ = changes != NIL && strcmp(code_then, code_now) != 0;
	return conversion;
}

/*
 * Build the conversion of a fill. array: see rp_fill_conversion(). No sender names the type of a
 * fill, so it is read as the old type of the first change that has types.
 */
static RpConversion *
fill_make(const char *array, const List *changes, const Target *target)
{
	Oid type = getBaseType(target->type.id);
	RpConversion *conversion;
	const ListCell *cell;
	int first = 1;
	char *value;
	bool isnull;

	foreach(cell, changes)
	{
		RpTypeChange change;

		rp_type_change_read(lfirst(cell), target->table, &change);
		if (change.types == NIL)
			continue;

		/*
		 * If no type precedes USING, the old type is gone or does not count, and the list begins
		 * with the new type. The expression must not get its argument in that type, so read text.
		 */
		type = change.using != NULL && change.before_using == 0
				   ? InvalidOid
				   : getBaseType(((RpChangedType *) linitial(change.types))->id);
		break;
	}
	conversion = conversion_make(type, changes, target);
	conversion->source = -1;
	conversion->fill.kind = P2P_VALUE_NULL;
	if (array == NULL)
		return conversion;
	value = TextDatumGetCString(array_get_element(array_read(array, &as_text, target->column), 1,
												  &first, -1, -1, false, TYPALIGN_INT, &isnull));
	conversion->fill = (P2pValue) {P2P_VALUE_TEXT, (const uint8_t *) value, strlen(value)};
	return conversion;
}

/*
 * Add a step that casts to these types, one after the other. *type is the type of the value, before
 * and after. For ALTER v TYPE text USING v::numeric::varchar(3) on an integer, the list is
 *
 *	  integer (old), numeric, varchar(3), text (new)
 *
 * So only the types between the first and the last are explicit casts of USING.
 */
static void
casts_add(RpConversion *conversion, const RpTypeChange *change, List *types, RpChangedType *type)
{
	Param *value = makeNode(Param);
	Node *cast = (Node *) value;
	Step *step = palloc0_object(Step);
	ListCell *cell;

	value->paramkind = PARAM_EXTERN;
	value->paramid = 1;
	value->paramtype = type->id;
	value->paramtypmod = type->typmod;
	value->paramcollid = get_typcollation(type->id);
	value->location = -1;

	/*
	 * The value is a text only because it stands in, so no command has used a cast from text. The
	 * owner of the next type could create such a cast, and its function would see and could forge
	 * the values of another role's table. So use the type's input function.
	 */
	if (type->stands_in && types != NIL)
		cast = io_cast_make(cast, getBaseType(((RpChangedType *) linitial(types))->id));
	foreach(cell, types)
	{
		bool is_using = cell != list_head(types) && lnext(types, cell) != NULL;

		cast = cast_make(cast, lfirst(cell), is_using);
	}
	if (cast == (Node *) value)
		return;
	step->from = type->id;
	*type = *(RpChangedType *) llast(types);
	step->to = type->id;
	step->cast = (Expr *) cast;
	/*
	 * Use the command's settings only where they can matter. To set them takes longer than most
	 * casts: the server reads a file for timezone_abbreviations.
	 */
	if (contain_mutable_functions(cast) || get_typtype(step->to) != TYPTYPE_BASE ||
		OidIsValid(get_element_type(step->to)))
		step->settings = change->settings;
	step->depends = change->settings == NIL && contain_mutable_functions(cast) &&
					(is_date(step->from) || is_date(step->to));
	conversion->steps = lappend(conversion->steps, step);
}

/*
 * Return how to get the value of another column for USING; NULL if that is not possible. source is
 * the text of an array, in one of two forms (RP_USING_SOURCE):
 *
 *	  the row has the column	{type, number of the sent column, sent type, changes ...}
 *	  the column is a fill		{type, "", the value as an array or "" for NULL, changes ...}
 *
 * The first field is the type in which USING has read the column. The changes lead to that type.
 */
static RpConversion *
input_make(const char *source, const char *column, Oid table)
{
	List *texts = source != NULL ? rp_texts_split(source) : NIL;
	Target target = {table, column, {InvalidOid, -1}};
	RpConversion *input;

	if (list_length(texts) < 3)
		return NULL;
	target.type.id = rp_sent_base_type(linitial(texts), table);
	if (!OidIsValid(target.type.id))
		target.type.id = TEXTOID;
	if (*(char *) lsecond(texts) == '\0')
		return fill_make(*(char *) lthird(texts) != '\0' ? lthird(texts) : NULL,
						 list_copy_tail(texts, 3), &target);
	target.sent_as = lthird(texts);
	input = conversion_make(rp_sent_base_type(target.sent_as, table), list_copy_tail(texts, 3),
							&target);
	input->source = pg_strtoint32(lsecond(texts));
	return input;
}

/*
 * Add the steps that convert to the old type of a change, and compute its USING expression. The
 * expression is analyzed only when a value needs it, since it may name a function that is gone. If
 * the new type is gone, the result is a text.
 */
static void
using_add(RpConversion *conversion, const RpTypeChange *change, Oid table, RpChangedType *type)
{
	Step *step = palloc0_object(Step);
	ListCell *cell;

	casts_add(conversion, change, list_truncate(list_copy(change->types), change->before_using),
			  type);
	step->from = type->id;
	*type = list_length(change->types) > change->before_using
				? *(RpChangedType *) llast(change->types)
				: as_text;
	step->to = type->id;
	step->to_typmod = type->typmod;
	step->using = change->using;
	step->code = change->code != NULL ? change->code : "";
	step->needs = change->needs;
	step->collations = change->collations;
	step->cast_code = change->cast_code;
	step->author = change->author != NULL ? change->author : "";
	step->settings = change->settings;
	foreach(cell, change->sources)
		step->inputs = lappend(step->inputs, input_make(lfirst(cell), conversion->column, table));
	conversion->steps = lappend(conversion->steps, step);
	conversion->computes = true;
}

/*
 * Return the cast of a value to a type, as ALTER TABLE builds it. That cast refuses a text that is
 * too long, but a cast in USING truncates it. Without a cast, the value is converted by its text.
 */
static Node *
cast_make(Node *value, const RpChangedType *to, bool is_using)
{
	Node *cast = NULL;

	if (!is_using)
		cast = coerce_to_target_type(NULL, value, exprType(value), to->id, to->typmod,
									 COERCION_ASSIGNMENT, COERCE_IMPLICIT_CAST, -1);
	if (cast == NULL)
		cast = coerce_to_target_type(NULL, value, exprType(value), to->id, to->typmod,
									 COERCION_EXPLICIT, COERCE_IMPLICIT_CAST, -1);
	return cast != NULL ? cast : io_cast_make(value, to->id);
}

char *
rp_cast_code_of_types(const List *types)
{
	Node *cast = (Node *) makeNullConst(linitial_oid(types), -1, InvalidOid);
	const ListCell *cell;

	if (get_typtype(linitial_oid(types)) == TYPTYPE_PSEUDO)
		return ""; /* ROW() or a literal, for which users can define no cast */
	for_each_from(cell, types, 1)
		cast = cast_make(cast, &(RpChangedType) {lfirst_oid(cell), -1}, true);
	return rp_cast_code(cast);
}

/* Return a cast that calls only the output and input functions of the two types. */
static Node *
io_cast_make(Node *value, Oid to)
{
	CoerceViaIO *text = makeNode(CoerceViaIO);

	text->arg = (Expr *) value;
	text->resulttype = to;
	text->resultcollid = get_typcollation(to);
	text->coerceformat = COERCE_IMPLICIT_CAST;
	text->location = -1;
	return (Node *) text;
}

/*
 * Return whether the text or the casts of a type depend on settings such as TimeZone and DateStyle.
 */
static bool
is_date(Oid type)
{
	char category;
	bool preferred;

	get_type_category_preferred(type, &category, &preferred);
	return category == TYPCATEGORY_DATETIME || category == TYPCATEGORY_TIMESPAN;
}

/*
 * Error context callback: an input function says only what it has read. step_run() has a hint of
 * its own.
 */
static void
types_explain(void *arg)
{
	const RpConversion *conversion = arg;

	if (conversion->hint != NULL && geterrcode() != ERRCODE_DATATYPE_MISMATCH)
		errhint("%s", conversion->hint);
}

Datum
rp_conversion_run(RpConversion *conversion, const P2pValue *value, const P2pValue *row,
				  bool *isnull)
{
	ErrorContextCallback explain = {error_context_stack, types_explain, conversion};
	NullableDatum converted = {(Datum) 0, true};
	ListCell *cell;

	if (conversion->malformed)
		rp_change_refuse();
	if (value == NULL)
		value = &conversion->fill;
	error_context_stack = &explain;
	if (value->kind != P2P_VALUE_NULL)
		converted = (NullableDatum) {value_read(conversion, value), false};
	foreach(cell, conversion->steps)
	{
		/* a NULL skips the casts, but USING can turn it into a value */
		if (!converted.isnull || ((Step *) lfirst(cell))->using != NULL)
			converted.value = step_run(conversion, lfirst(cell), &converted, row);
	}
	error_context_stack = explain.previous;
	*isnull = converted.isnull;
	return converted.value;
}

static void
step_refuse(const RpConversion *conversion, const Step *step, const char *why)
{
	ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
			errmsg("cannot convert a value of column \"%s\" from type %s to type %s",
				   conversion->column, format_type_be(step->from), format_type_be(step->to)),
			errdetail("The row was written before its node had the new type, and %s.", why),
			errhint("Call replp2p.skip_failed() for the change on every node, and write the row "
					"again."));
}

/* Error context callback. */
static void
using_explain(void *arg)
{
	errcontext("converting an older row with USING %s", (const char *) arg);
	errhint("Create again what the expression needs, and drop it when the change is applied.");
}

/* Return the expression of a step, with the cast of its result. */
static Expr *
using_analyze(const Step *step, const ParamListInfo parameters)
{
	ErrorContextCallback explain = {error_context_stack, using_explain,
									unconstify(char *, step->using)};
	ParseState *parser = make_parsestate(NULL);
	Oid *types = palloc_array(Oid, parameters->numParams);
	const RawStmt *raw;
	Node *expression;
	int level = NewGUCNestLevel();

	for (int i = 0; i < parameters->numParams; i++)
		types[i] = parameters->params[i].ptype;
	setup_parse_fixed_parameters(parser, types, parameters->numParams);
	error_context_stack = &explain;
	rp_setting_override("standard_conforming_strings", "on");
	raw = linitial(raw_parser(psprintf("SELECT (%s)", step->using), RAW_PARSE_DEFAULT));
	if (list_length(castNode(SelectStmt, raw->stmt)->targetList) != 1)
		rp_change_refuse();
	expression = linitial_node(ResTarget, castNode(SelectStmt, raw->stmt)->targetList)->val;
	expression = transformExpr(parser, expression, EXPR_KIND_ALTER_COL_TRANSFORM);
	if (!rp_expression_types_fit(expression, step->needs))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a type was dropped or changed since the column was converted"));
	rp_parameters_collate(expression, step->collations);
	if (strcmp(rp_expression_code(expression), step->code) != 0 ||
		strcmp(rp_cast_code_of_types(list_make2_oid(exprType(expression), step->to)),
			   step->cast_code) != 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("a function has changed since it has converted the column"));
	expression = cast_make(expression, &(RpChangedType) {step->to, step->to_typmod}, false);
	AtEOXact_GUC(false, level);
	assign_expr_collations(parser, expression);
	error_context_stack = explain.previous;
	return (Expr *) expression;
}

/*
 * Return the parameters of a step: the value itself, and those of the other columns that it reads.
 */
static ParamListInfo
parameters_make(const RpConversion *conversion, const Step *step, const NullableDatum *value,
				const P2pValue *row)
{
	ParamListInfo parameters = makeParamList(1 + list_length(step->inputs));
	ParamExternData *parameter = parameters->params;
	ListCell *cell;

	*parameter = (ParamExternData) {value->value, value->isnull, 0, step->from};
	foreach(cell, step->inputs)
	{
		RpConversion *input = lfirst(cell);
		const P2pValue *sent =
			input != NULL && input->source >= 0 && row != NULL ? &row[input->source] : NULL;

		if (input == NULL ||
			(input->source >= 0 &&
			 (sent == NULL || sent->kind == P2P_VALUE_ABSENT || p2p_value_is_unchanged(sent))))
			step_refuse(conversion, step, "it lacks another value that USING reads");
		*++parameter = (ParamExternData) {.ptype = input->to};
		parameter->value = rp_conversion_run(input, sent, row, &parameter->isnull);
	}
	return parameters;
}

static void
step_prepare(Step *step)
{
	MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(step));

	step->context = CreateStandaloneExprContext();
	step->state = ExecInitExpr(expression_planner(step->cast), NULL);
	MemoryContextSwitchTo(old);
}

/*
 * Evaluate the expression of a step under the settings and at the time of its command. That
 * includes its preparation, which computes the constant parts.
 */
static Datum
step_evaluate(Step *step, ParamListInfo parameters, bool *isnull)
{
	TimestampTz transaction = GetCurrentTransactionStartTimestamp();
	TimestampTz statement = GetCurrentStatementStartTimestamp();
	int level = NewGUCNestLevel();
	volatile Datum result;

	PG_TRY();
	{
		for (int i = 0; i + 1 < list_length(step->settings); i += 2)
		{
			const char *name = list_nth(step->settings, i);
			const char *value = list_nth(step->settings, i + 1);

			if (strcmp(name, RP_CHANGE_TIME) == 0)
				rp_now_set(pg_strtoint64(value), statement);
			else if (!rp_setting_has_value(name, value) && !rp_setting_is_unusable(name, value))
				(void) set_config_option(name, value, PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE,
										 true, 0, false);
		}
		if (step->state == NULL)
			step_prepare(step);
		step->context->ecxt_param_list_info = parameters;
		result = ExecEvalExpr(step->state, step->context, isnull);
	}
	PG_FINALLY();
	{
		rp_now_set(transaction, statement);
	}
	PG_END_TRY();
	AtEOXact_GUC(false, level);
	return result;
}

/*
 * Return the role on whose behalf a step runs. USING runs as its author, because the table may have
 * got another owner since the command, and the expression must not get the rights of that owner.
 *
 * If the author was dropped, only the current role is left. An ordinary role trusts the code that
 * its table uses, as on a single server (rights/table_role.c). A superuser's rights are never given
 * to such code, so the value is refused then.
 */
static Oid
step_author(const RpConversion *conversion, const Step *step)
{
	Oid author = step->using != NULL ? get_role_oid(step->author, true) : GetUserId();

	if (!OidIsValid(author) && superuser())
		step_refuse(conversion, step, "the role that has written USING was dropped");
	return OidIsValid(author) && !superuser_arg(author) ? author : GetUserId();
}

/* Run one step. This also sets value->isnull. */
static Datum
step_run(const RpConversion *conversion, Step *step, NullableDatum *value, const P2pValue *row)
{
	ParamListInfo parameters = parameters_make(conversion, step, value, row);
	Oid author;
	RpOwner before;
	Datum result;

	if (step->depends)
		step_refuse(conversion, step, "the result of the conversion depends on settings");
	if (step->using != NULL && step->using[0] == '\0')
		step_refuse(conversion, step, "the result of USING does not depend on the row alone");
	if (conversion->casts_differ)
		step_refuse(conversion, step, "the cast that has converted the column cannot be repeated");
	if (conversion->reshaped_later)
		step_refuse(conversion, step, "that type has changed again after USING");
	author = step_author(conversion, step);
	if (step->cast == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(GetMemoryChunkContext(step));

		rp_owner_begin(author, &before);
		step->cast = using_analyze(step, parameters);
		rp_owner_end(&before);
		MemoryContextSwitchTo(old);
	}
	rp_owner_begin(rp_expression_role((Node *) step->cast, author), &before);
	result = step_evaluate(step, parameters, &value->isnull);
	rp_owner_end(&before);
	return result;
}

/* Read a value by the functions of the type in which it was sent. */
static Datum
value_read(const RpConversion *conversion, const P2pValue *value)
{
	/* a type that can be reshaped is always sent as text */
	if (value->kind == P2P_VALUE_TEXT || conversion->reshapes != NIL)
	{
		const char *text;
		ListCell *cell;

		/* another node may have sent invalid text */
		(void) pg_verify_mbstr(GetDatabaseEncoding(), (const char *) value->data,
							   (int) value->length, false);
		text = pnstrdup((const char *) value->data, value->length);
		foreach(cell, conversion->reshapes)
			text = rp_reshape_apply(lfirst(cell), text);
		return rp_datum_parse(conversion->from, unconstify(char *, text));
	}
	return rp_value_receive(value, conversion->from);
}

/* Read the text of an array of this type, which must have one element. */
static Datum
array_read(const char *array, const RpChangedType *type, const char *column)
{
	ArrayType *value = DatumGetArrayTypeP(OidFunctionCall3(F_ARRAY_IN, CStringGetDatum(array),
														   ObjectIdGetDatum(type->id),
														   Int32GetDatum(type->typmod)));

	if (ARR_NDIM(value) != 1 || ARR_DIMS(value)[0] != 1 || ARR_LBOUND(value)[0] != 1 ||
		ARR_HASNULL(value))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("a schema change has sent an invalid value for column \"%s\"", column),
				errhint("Update replp2p on this node. " RP_SENDER_HINT));
	return PointerGetDatum(value);
}

Datum
rp_fill_check(Form_pg_attribute att, const char *array)
{
	RpChangedType type = {att->atttypid, att->atttypmod};
	RpOwner before;
	Datum value;

	rp_owner_begin(rp_input_role(att->atttypid, GetUserId()), &before);
	value = array_read(array, &type, NameStr(att->attname));
	rp_owner_end(&before);
	return value;
}
