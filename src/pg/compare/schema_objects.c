/*
 * schema_objects.c
 *	  The objects of this database's schema with their hashes, to compare it with that of a member.
 *
 * schema/facts/objects.c reads them. Tables are left out if they are excluded or have a relaxed
 * constraint, or if pg_repack is copying them.
 *
 * Called by schemas.c, and by exchange/exchange.c for another member.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/proc.h"
#include "storage/sinval.h"
#include "utils/inval.h"
#include "utils/resowner.h"

#include "compare/schema_objects.h"
#include "link/answer.h"
#include "link/session.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "schema/facts/catalog_row.h"
#include "server/compat_version.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "tables/repack.h"
#include "wal/barrier.h"

#define CAPTURE_TIMEOUT_US (2 * USECS_PER_SEC)

static bool schema_read(RpNode *node, RpSchemaObjects *schema, RpCopyAnswer *answer);
static bool schema_try(RpNode *node, RpSchemaObjects *schema, RpCopyAnswer *answer);
static bool state_read(List **tables);

bool
rp_schema_objects(RpNode *node, RpSchemaObjects *schema)
{
	return schema_read(node, schema, NULL);
}

void
rp_serve_schema(RpNode *node, const P2pCompare *compare, StringInfo reply)
{
	RpSchemaObjects *schema = palloc0_object(RpSchemaObjects);
	RpCopyAnswer answer;
	P2pReader seed;
	uint8 state = P2P_SCHEMA_CHANGING;
	ListCell *cell;

	rp_exchange_snapshot_release();
	rp_answer_begin(&answer, node, reply);
	rp_answer_keep(&answer, P2P_COMPARE_MAX_ANSWER);
	rp_vector_applied(node, &schema->vector);
	p2p_reader_init(&seed, compare->seed, sizeof(compare->seed));
	if (rp_vector_covers(node, &schema->vector, &compare->covers) &&
		schema_try(node, schema, &answer))
		state = schema->digest == p2p_get_u64(&seed) ? P2P_SCHEMA_EQUAL : P2P_SCHEMA_LISTED;
	rp_answer_put_vector(&answer, &schema->vector);
	rp_answer_put(&answer, &state, sizeof(state));
	rp_answer_put_u32(&answer, schema->major | (schema->has_names ? P2P_SCHEMA_HAS_NAMES : 0));
	foreach(cell, state == P2P_SCHEMA_LISTED ? schema->objects : NIL)
	{
		const RpSchemaObject *object = lfirst(cell);

		rp_answer_put_value(&answer, object->name);
		rp_answer_put_value(&answer, object->table);
		rp_answer_put_u64(&answer, object->hash);
		rp_answer_put_u64(&answer, object->portable);
	}
	rp_exchange_renew_transaction(); /* gives up the snapshot of the catalogs */
	rp_answer_send_kept(&answer);
	rp_answer_end(&answer);
}

/*
 * Read the schema, unless a table stays locked. The definition of a view needs several locks at
 * once. If that is a deadlock with a client, we give up before the server would cancel the client.
 *
 * The server reports an internal error if an object is dropped while it is being described.
 */
static bool
schema_try(RpNode *node, RpSchemaObjects *schema, RpCopyAnswer *answer)
{
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	uint64 invalidations = SharedInvalidMessageCounter;
	volatile bool read = false;
	ErrorData *volatile error = NULL;

	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(memory);
	PG_TRY();
	{
		rp_setting_override("lock_timeout", psprintf("%d", Max(DeadlockTimeout / 2, 1)));
		read = schema_read(node, schema, answer);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(memory);
		error = CopyErrorData();
		FlushErrorState();
	}
	PG_END_TRY();
	RollbackAndReleaseCurrentSubTransaction();
	MemoryContextSwitchTo(memory);
	CurrentResourceOwner = owner;
	AcceptInvalidationMessages();
	if (error != NULL && error->sqlerrcode == ERRCODE_INTERNAL_ERROR &&
		invalidations != SharedInvalidMessageCounter)
		return false;
	if (error != NULL && error->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE)
		ReThrowError(error);
	return read;
}

static bool
schema_read(RpNode *node, RpSchemaObjects *schema, RpCopyAnswer *answer)
{
	bool has_names = rp_protocol_group(node) >= P2P_PROTOCOL_CONSTRAINT_NAMES;
	List *left_out;
	ListCell *cell;

	if (!state_read(&left_out))
		return false;
	*schema = (RpSchemaObjects) {.objects = rp_objects_hashed(left_out, has_names, answer),
								 .has_names = has_names,
								 .major = RP_MAJOR_OF(RP_SERVER_VERSION)};
	foreach(cell, schema->objects)
	{
		const RpSchemaObject *object = lfirst(cell);

		schema->digest += rp_labelled_hash(object->name, psprintf(UINT64_FORMAT, object->hash));
	}
	if (!rp_captured_await(node, pg_atomic_read_u64(&node->progress->commit_lsn),
						   rp_monotonic_us() + CAPTURE_TIMEOUT_US))
		return false;
	rp_vector_applied(node, &schema->vector);
	return true;
}

/* Find the tables that are left out. Return false if commands of other nodes are under way. */
static bool
state_read(List **tables)
{
	static RpStatement pending = {
		"SELECT FROM replp2p.schema_states WHERE state IN ('waiting', 'running')"
		" AND NOT EXISTS (SELECT FROM replp2p.schema_states"
		"  WHERE state <> 'ignored' AND error_message IS NOT NULL)",
		SPI_OK_SELECT};
	static RpStatement left_out = {"SELECT relation::oid FROM replp2p.excluded_tables"
								   " UNION SELECT relation::oid FROM replp2p.relaxed_constraints"
								   " UNION " RP_REPACK_RELATIONS,
								   SPI_OK_SELECT};
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	bool is_quiet;

	rp_catalog_open(&catalog);
	is_quiet = rp_statement_run(&pending, NULL, 0) == 0;
	*tables = rp_column_oids(rp_statement_run(&left_out, NULL, 0), caller);
	rp_catalog_close(&catalog);
	return is_quiet;
}
