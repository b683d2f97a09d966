/*
 * output_settings.c
 *	  Refuses a write if a setting of the client changes what the table computes.
 *
 * The server takes the casts of bytea and of floating-point numbers to text for immutable. But
 * their results depend on a setting. Other nodes compute indexes, generated columns and partition
 * keys with its default (support/pinned_settings.c).
 *
 * This prevents accidents. A statement can still change the setting while it runs.
 *
 * Called by writes.c.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_coerce.h"
#include "utils/builtins.h"
#include "utils/bytea.h"
#include "utils/float.h"
#include "utils/lsyscache.h"

#include "guard/output_settings.h"
#include "node/shmem.h"
#include "query/catalog.h"
#include "query/search_path.h"
#include "tables/tables.h"

/* A table, and the settings of its writer. */
typedef struct Write
{
	Oid table;
	bool escapes; /* bytea_output */
	bool rounds;  /* extra_float_digits */
} Write;

/* Return a SET command that the writer needs for the text of a type, or NULL. */
static const char *
setting_needed(const Write *write, Oid type)
{
	if (write->escapes && type == BYTEAOID)
		return "SET bytea_output = hex";
	if (write->rounds &&
		(type == FLOAT4OID || type == FLOAT8OID || TypeCategory(type) == TYPCATEGORY_GEOMETRIC))
		return "SET extra_float_digits = 1";
	return NULL;
}

static bool
casts_check(Node *node, void *arg)
{
	const Write *write = arg;
	const char *needed = NULL;

	if (node != NULL && IsA(node, CoerceViaIO))
		needed = setting_needed(write, getBaseType(exprType((Node *) ((CoerceViaIO *) node)->arg)));
	if (needed != NULL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a write to table \"%s\" with the settings of this session",
					   get_rel_name(write->table)),
				errdetail("An expression of the table would have another result on other nodes."),
				errhint("Run %s first.", needed));
	return expression_tree_walker(node, casts_check, arg);
}

void
rp_output_settings_check(Oid relid)
{
	static RpStatement casts = {
		"SELECT expression FROM (SELECT * FROM " RP_EXPRESSIONS " e"
		"  UNION ALL SELECT partrelid, partexprs FROM pg_partitioned_table) e"
		" WHERE relid = $1 AND strpos(expression, '{COERCEVIAIO') > 0",
		SPI_OK_SELECT};
	Write write = {relid, bytea_output != BYTEA_OUTPUT_HEX, extra_float_digits <= 0};
	RpCatalog catalog;
	ListCell *cell;

	if ((!write.escapes && !write.rounds) || rp_shared == NULL || rp_node_current() == NULL ||
		!rp_table_is_replicated(relid))
		return;
	rp_catalog_open(&catalog);
	foreach(cell, list_concat(find_all_inheritors(relid, NoLock, NULL),
							  get_rel_relispartition(relid) ? get_partition_ancestors(relid) : NIL))
	{
		RpArg table = rp_arg_oid(lfirst_oid(cell));
		uint64 n = rp_statement_run(&casts, &table, 1);

		for (uint64 i = 0; i < n; i++)
			(void) casts_check(stringToNode(TextDatumGetCString(rp_column(i, 1))), &write);
	}
	rp_catalog_close(&catalog);
}
