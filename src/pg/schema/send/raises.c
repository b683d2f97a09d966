/*
 * raises.c
 *	  Lets all nodes skip the values that setval() has skipped on one.
 *
 * Such a raise travels as a command of the caller, with the text ALTER SEQUENCE ... RESTART.
 * Other nodes pass it to run/unordered.c.
 *
 * Called by sql/set_sequence.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "membership/write_refusal.h"
#include "query/catalog.h"
#include "schema/send/outgoing.h"
#include "schema/send/raises.h"
#include "support/texts.h"

/*
 * A sequence that setval() has raised in this transaction. Only the first call is sent at once,
 * because the time of apply grows with the square of the commands for one sequence.
 */
typedef struct Raise
{
	Oid sequence;
	Oid file; /* RESTART replaces it, and a rollback brings the former one back */
	int64 value;
	Oid role;              /* the first caller */
	TransactionId sent_in; /* the subtransaction that has sent this value, if any */
} Raise;

static List *raises = NIL; /* Raise *, in TopTransactionContext */

/* Return InvalidOid if the sequence is gone. */
static Oid
sequence_file(Oid sequence)
{
	return GetSysCacheOid1(RELOID, Anum_pg_class_relfilenode, ObjectIdGetDatum(sequence));
}

static void
raise_send(Raise *raise)
{
	Oid sequence = raise->sequence;
	int64 value = raise->value;
	RpOutgoing command = {.node = rp_node_current(),
						  .statement = (Node *) makeNode(AlterSeqStmt),
						  .kind = RP_COMMAND_RAISE,
						  .relation = sequence,
						  .touched = {.memory = CurrentMemoryContext, .index = ""}};
	char *name;

	rp_write_require();
	command.role =
		GetUserNameFromId(raise->role, true) != NULL ? raise->role : rp_table_owner(sequence);
	/* it counts even if other nodes lack the role, or have dropped it */
	command.roles = rp_texts_array(NIL);
	command.privilege_level = rp_privilege_level(command.role);
	command.settings = rp_texts_array(NIL);
	name = rp_relation_name(sequence);
	rp_outgoing_insert(&command,
					   psprintf("ALTER SEQUENCE %s RESTART WITH " INT64_FORMAT, name, value + 1),
					   false);
	raise->sent_in = GetCurrentTransactionId();
}

bool
rp_raise_prepare(Oid sequence)
{
	ObjectAddress object = {RelationRelationId, sequence, 0};

	if (!rp_touched_is_everywhere(&object))
		return false;
	rp_write_require();
	return true;
}

void
rp_raise_note(Oid sequence, int64 value)
{
	MemoryContext old;
	Raise *raise;
	ListCell *cell;

	if (value == PG_INT64_MAX)
		return;
	foreach(cell, raises)
	{
		raise = lfirst(cell);
		if (raise->sequence != sequence || raise->file != sequence_file(sequence))
			continue;
		raise->value =
			TransactionIdIsCurrentTransactionId(raise->sent_in) ? value : Max(raise->value, value);
		raise->sent_in = InvalidTransactionId;
		return;
	}
	old = MemoryContextSwitchTo(TopTransactionContext);
	raise = palloc_object(Raise);
	*raise = (Raise) {sequence, sequence_file(sequence), value, GetUserId()};
	raises = lappend(raises, raise);
	MemoryContextSwitchTo(old);
	raise_send(raise);
}

void
rp_raises_send(void)
{
	bool read_only = XactReadOnly;
	ListCell *cell;

	XactReadOnly = false; /* as it was for setval(); a rollback restores it */
	foreach(cell, raises)
	{
		Raise *raise = lfirst(cell);

		if (!TransactionIdIsCurrentTransactionId(raise->sent_in) &&
			raise->file == sequence_file(raise->sequence))
			raise_send(raise);
	}
	XactReadOnly = read_only;
}

void
rp_raises_reset(void)
{
	raises = NIL;
}
