/*
 * relation_definition.c
 *	  The definition of a table, index, view or sequence, as texts that are the same on every node.
 *
 * A relation consists of rows in a dozen catalogs. One query for all of them takes longer than most
 * commands do. So this file scans each catalog. It describes the common kinds of rows directly. For
 * the rare kinds it runs a query, but only if the scan has found a row.
 *
 * Called by definitions.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_description.h"
#include "catalog/pg_foreign_table.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_partitioned_table.h"
#include "catalog/pg_policy.h"
#include "catalog/pg_rewrite.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_statistic_ext.h"
#include "catalog/pg_trigger.h"
#include "commands/defrem.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "query/acl.h"
#include "schema/facts/expression_text.h"
#include "schema/relation_definition.h"
#include "sequences/divide.h"
#include "server/compat_constraints.h"
#include "server/compat_values.h"
#include "support/texts.h"
#include "values/datum_text.h"

/* A row of a catalog. */
typedef struct Row
{
	HeapTuple tuple;
	TupleDesc desc;
} Row;

/* The rows of one catalog that belong to a relation. */
typedef struct Part
{
	Oid catalog;
	Oid index;
	AttrNumber column; /* has the oid of the relation */
	void (*describe)(RpDefinition *definition, const Row *row);
	RpStatement query; /* if there is no such function: see rp_definition_query() */
} Part;

#define FORM(catalog, row) ((Form_##catalog) GETSTRUCT((row)->tuple))

static void class_describe(RpDefinition *definition, const Row *row);
static void column_describe(RpDefinition *definition, const Row *row);
static void default_describe(RpDefinition *definition, const Row *row);
static void constraint_describe(RpDefinition *definition, const Row *row);
static void index_describe(RpDefinition *definition, const Row *row);
static void rule_describe(RpDefinition *definition, const Row *row);
static void validity_describe(RpDefinition *definition, const Row *row);
static void sequence_describe(RpDefinition *definition, const Row *row);

#define QUERY(text) \
	NULL, \
	{ \
		text, SPI_OK_SELECT \
	}

#define CLASS_PART {RelationRelationId, ClassOidIndexId, Anum_pg_class_oid, class_describe}
#define COMMENTS_PART \
	{DescriptionRelationId, DescriptionObjIndexId, Anum_pg_description_objoid, \
	 QUERY("SELECT NULL, concat_ws(' ', 'comment', attname, quote_literal(description))" \
		   " FROM pg_description" \
		   " LEFT JOIN pg_attribute ON (attrelid, attnum) = (objoid, objsubid)" \
		   " WHERE objoid = $1 AND classoid = 'pg_class'::regclass")}
#define PARENTS_PART \
	{InheritsRelationId, InheritsRelidSeqnoIndexId, Anum_pg_inherits_inhrelid, \
	 QUERY("SELECT (SELECT pg_get_expr(relpartbound, oid) FROM pg_class WHERE oid = $1)," \
		   " 'parent ' || inhparent::regclass::text FROM pg_inherits WHERE inhrelid = $1")}

static Part index_parts[] = {
	CLASS_PART,
	COMMENTS_PART,
	PARENTS_PART,
	{IndexRelationId, IndexRelidIndexId, Anum_pg_index_indexrelid, validity_describe},
};

static Part table_parts[] = {
	CLASS_PART,
	COMMENTS_PART,
	PARENTS_PART,
	{AttributeRelationId, AttributeRelidNumIndexId, Anum_pg_attribute_attrelid, column_describe},
	{AttrDefaultRelationId, AttrDefaultIndexId, Anum_pg_attrdef_adrelid, default_describe},
	{ConstraintRelationId, ConstraintRelidTypidNameIndexId, Anum_pg_constraint_conrelid,
	 constraint_describe},
	{IndexRelationId, IndexIndrelidIndexId, Anum_pg_index_indrelid, index_describe},
	{InheritsRelationId, InheritsParentIndexId, Anum_pg_inherits_inhparent,
	 QUERY("SELECT NULL, concat_ws(' ', 'child', oid::regclass, pg_get_expr(relpartbound, oid))"
		   " FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = $1")},
	{PartitionedRelationId, PartitionedRelidIndexId, Anum_pg_partitioned_table_partrelid,
	 QUERY("SELECT pg_get_partkeydef($1), NULL")},
	{TriggerRelationId, TriggerRelidNameIndexId, Anum_pg_trigger_tgrelid,
	 QUERY("SELECT pg_get_triggerdef(oid), concat_ws(' ', 'trigger', tgname, tgenabled)"
		   " FROM pg_trigger WHERE tgrelid = $1 AND NOT tgisinternal")},
	{RewriteRelationId, RewriteRelRulenameIndexId, Anum_pg_rewrite_ev_class, rule_describe},
	{PolicyRelationId, PolicyPolrelidPolnameIndexId, Anum_pg_policy_polrelid,
	 QUERY("SELECT concat_ws(' ', 'policy', polname, polcmd, polpermissive, polroles::regrole[],"
		   " quote_nullable(pg_get_expr(polqual, $1)), pg_get_expr(polwithcheck, $1)), NULL"
		   " FROM pg_policy WHERE polrelid = $1")},
	{StatisticExtRelationId, StatisticExtRelidIndexId, Anum_pg_statistic_ext_stxrelid,
	 QUERY("SELECT NULL, pg_get_statisticsobjdef(oid) FROM pg_statistic_ext WHERE stxrelid = $1")},
	{ForeignTableRelationId, ForeignTableRelidIndexId, Anum_pg_foreign_table_ftrelid,
	 QUERY("SELECT NULL, concat_ws(' ', 'server', srvname, ftoptions) FROM pg_foreign_table"
		   " JOIN pg_foreign_server v ON v.oid = ftserver WHERE ftrelid = $1")},
	{SequenceRelationId, SequenceRelidIndexId, Anum_pg_sequence_seqrelid, sequence_describe},
};

static void
part_define(RpDefinition *definition, Part *part, Oid relation)
{
	Relation catalog = table_open(part->catalog, AccessShareLock);
	Row row = {NULL, RelationGetDescr(catalog)};
	ScanKeyData key;
	SysScanDesc scan;

	ScanKeyInit(&key, part->column, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(relation));
	scan = systable_beginscan(catalog, part->index, true, NULL, 1, &key);
	while ((row.tuple = systable_getnext(scan)) != NULL && part->describe != NULL)
		part->describe(definition, &row);
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	if (row.tuple != NULL)
		rp_definition_query(definition, &part->query, rp_arg_oid(relation));
}

void
rp_relation_define(RpDefinition *definition, Oid relation)
{
	char kind = get_rel_relkind(relation);
	bool is_index = kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX;

	if (kind == '\0')
		return;
	for (size_t i = 0; i < (is_index ? lengthof(index_parts) : lengthof(table_parts)); i++)
		part_define(definition, is_index ? &index_parts[i] : &table_parts[i], relation);
}

/* Return the text of a column, or "" for NULL. */
static char *
text_of(const Row *row, AttrNumber column)
{
	bool isnull;
	Datum value = rp_tuple_column(row->tuple, column, row->desc, &isnull);
	FmgrInfo function;
	Oid output;
	bool is_varlena;

	if (isnull)
		return "";
	getTypeOutputInfo(TupleDescAttr(row->desc, column - 1)->atttypid, &output, &is_varlena);
	fmgr_info(output, &function);
	return rp_output_text(&function, value);
}

/* Return what a function such as pg_get_indexdef() says, or "" if its object is gone. */
static char *
deparse(PGFunction function, Datum first, Datum second)
{
	LOCAL_FCINFO(call, 2);
	Datum result;

	InitFunctionCallInfoData(*call, NULL, 2, InvalidOid, NULL, NULL);
	call->args[0] = (NullableDatum) {first, false};
	call->args[1] = (NullableDatum) {second, false};
	result = function(call);
	return call->isnull ? "" : rp_expression_reduce(TextDatumGetCString(result));
}

/* Add the privileges of a relation, one by one, because their order does not matter. */
static void
privileges_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_class class = FORM(pg_class, row);
	bool isnull;
	Datum value = rp_tuple_column(row->tuple, Anum_pg_class_relacl, row->desc, &isnull);
	Acl *acl = !isnull
				   ? DatumGetAclP(value)
				   : acldefault(class->relkind == RELKIND_SEQUENCE ? OBJECT_SEQUENCE : OBJECT_TABLE,
								class->relowner);

	definition->rest = list_concat(definition->rest, rp_acl_items(acl));
}

/* Add options, each by itself. pg_attver is one that each server sets for columns. */
static void
options_describe(RpDefinition *definition, const char *of, const char *options)
{
	ListCell *cell;

	foreach(cell, options[0] != '\0' ? rp_texts_split(options) : NIL)
	{
		if (strncmp(lfirst(cell), "pg_attver=", strlen("pg_attver=")) != 0)
			rp_definition_add(definition, NULL,
							  psprintf("option %s %s", of, (char *) lfirst(cell)));
	}
}

static void
class_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_class class = FORM(pg_class, row);
	HeapTuple toast = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(class->reltoastrelid));

	rp_definition_add(definition,
					  psprintf("relation %c %c %d %d %d", class->relkind, class->relpersistence,
							   class->relispartition, class->relrowsecurity,
							   class->relforcerowsecurity),
					  psprintf("relation %c %d %s %s %s", class->relreplident,
							   class->relispopulated,
							   quote_identifier(GetUserNameFromId(class->relowner, false)),
							   OidIsValid(class->reloftype) ? format_type_be(class->reloftype) : "",
							   OidIsValid(class->relam) ? get_am_name(class->relam) : ""));
	privileges_describe(definition, row);
	options_describe(definition, "of all", text_of(row, Anum_pg_class_reloptions));
	if (toast != NULL)
		options_describe(definition, "of toast",
						 text_of(&(Row) {toast, row->desc}, Anum_pg_class_reloptions));
}

static void
column_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_attribute att = FORM(pg_attribute, row);
	const char *name;
	const char *target;
	/* a partition inherits it only from PostgreSQL 17 on */
	int identity = get_rel_relispartition(att->attrelid) ? 0 : att->attidentity;

	if (att->attnum <= 0 || att->attisdropped)
		return;
	name = quote_literal_cstr(NameStr(att->attname));
	target = text_of(row, Anum_pg_attribute_attstattarget); /* the default is NULL since 17 */
	rp_definition_add(definition,
					  psprintf("column %s %s %d %d %d %s", name,
							   format_type_with_typemod(att->atttypid, att->atttypmod),
							   att->attnotnull, identity, att->attgenerated,
							   att->attcollation == get_typcollation(att->atttypid)
								   ? ""
								   : generate_collation_name(att->attcollation)),
					  psprintf("column %s %c %d %s %s %s", name, att->attstorage,
							   att->attcompression, target[0] != '\0' ? target : "-1",
							   text_of(row, Anum_pg_attribute_attfdwoptions),
							   text_of(row, Anum_pg_attribute_attacl)));
	options_describe(definition, name, text_of(row, Anum_pg_attribute_attoptions));
}

static void
default_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_attrdef form = FORM(pg_attrdef, row);
	const char *column = get_attname(form->adrelid, form->adnum, true);
	bool isnull;
	Datum tree = rp_tuple_column(row->tuple, Anum_pg_attrdef_adbin, row->desc, &isnull);

	rp_definition_add(definition,
					  psprintf("default %s %s", quote_literal_cstr(column != NULL ? column : ""),
							   deparse(pg_get_expr, tree, ObjectIdGetDatum(form->adrelid))),
					  NULL);
}

/* A valid NOT NULL counts with its column, and a constraint trigger with the triggers. */
static void
constraint_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_constraint form = FORM(pg_constraint, row);

	if (form->contype == CONSTRAINT_TRIGGER ||
		(form->contype == CONSTRAINT_NOTNULL && form->convalidated))
		return;
	rp_definition_add(definition,
					  psprintf("constraint %s %s", quote_identifier(NameStr(form->conname)),
							   deparse(pg_get_constraintdef, ObjectIdGetDatum(form->oid), 0)),
					  NULL);
}

static void
index_describe(RpDefinition *definition, const Row *row)
{
	Oid index = FORM(pg_index, row)->indexrelid;

	rp_definition_add(definition, deparse(pg_get_indexdef, ObjectIdGetDatum(index), 0), NULL);
	if (FORM(pg_index, row)->indisreplident)
		rp_definition_add(definition, NULL, psprintf("identity %s", get_rel_name(index)));
}

/*
 * From PostgreSQL 16 on, the columns of a view have no table name if its range table has only one
 * entry. So the query gets another entry, which is not printed.
 */
static void
rule_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_rewrite form = FORM(pg_rewrite, row);
	RangeTblEntry *unused = makeNode(RangeTblEntry);
	Query *query;

	if (form->ev_type - '0' != CMD_SELECT)
	{
		rp_definition_add(definition, deparse(pg_get_ruledef, ObjectIdGetDatum(form->oid), 0),
						  NULL);
		return;
	}
	unused->rtekind = RTE_RESULT;
	unused->eref = makeAlias("*RESULT*", NIL);
	query = linitial_node(Query, stringToNode(text_of(row, Anum_pg_rewrite_ev_action)));
	query->rtable = lappend(query->rtable, unused);
	rp_definition_add(definition, rp_expression_reduce(pg_get_querydef(query, false)), NULL);
}

/*
 * An index that is still being built counts as present in the definition of its table. Only the
 * definition of the index itself includes whether it is valid.
 */
static void
validity_describe(RpDefinition *definition, const Row *row)
{
	index_describe(definition, row);
	rp_definition_add(definition, FORM(pg_index, row)->indisvalid ? "valid" : "invalid", NULL);
}

/* The limits and the increment count as the user has set them. Each node has a start of its own. */
static void
sequence_describe(RpDefinition *definition, const Row *row)
{
	Form_pg_sequence form = FORM(pg_sequence, row);
	ObjectAddress column = {RelationRelationId};
	P2pSequence sequence;

	if (!rp_sequence_read(form->seqrelid, &sequence))
		return;
	sequence = p2p_sequence_divide(&sequence, 0, 1);
	rp_definition_add(definition, NULL,
					  psprintf("sequence %u %d %lld %lld %lld %lld", form->seqtypid, form->seqcycle,
							   (long long) form->seqcache, (long long) sequence.increment,
							   (long long) sequence.min, (long long) sequence.max));
	if (sequenceIsOwned(form->seqrelid, DEPENDENCY_AUTO, &column.objectId, &column.objectSubId))
		rp_definition_add(definition, NULL, getObjectIdentity(&column, true));
}
