/*
 * first_limits.c
 *	  Fits the first ids of a sequence (first_ids.c) to the commands that follow its creation.
 *
 * The other nodes start after the first ids. A later command can make that value too great:
 *
 *	  ALTER SEQUENCE s MAXVALUE 999999;
 *	  ALTER TABLE film_actor ADD FOREIGN KEY (actor_id) REFERENCES actor;	-- a smallint column
 *
 * On the holder, where the script that has created the sequence runs, such a command shortens the
 * first ids. Another node cannot know how many of them the holder has used.
 *
 * The first ids never grow, and only their holder holds them again after a command. If a command
 * keeps them, each number has a value after them.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/created.h"
#include "sequences/first_held.h"
#include "sequences/first_ids.h"
#include "sequences/first_limits.h"
#include "sequences/first_table.h"
#include "sequences/keys.h"
#include "sequences/numbers.h"

/* With fewer first ids, one statement could use them up after the limit was raised. */
#define MANY_IDS 50000000

/* Both lists are in TopTransactionContext. */
static List *suspended = NIL; /* OIDs of held sequences, while a command alters them */
static List *noted = NIL;     /* ObjectAddress * */

/* Return whether each number has a value between the first ids and the end of a definition. */
static bool
has_room(const P2pSequence *user)
{
	Assert(user->first.exist && (user->increment == 1 || user->increment == -1));
	return user->increment > 0 ? user->max >= user->first.last + P2P_NUMBERS
							   : user->min <= user->first.last - P2P_NUMBERS;
}

/* Return a user's definition with the limits that a command gives it, as far as they shrink. */
static P2pSequence
limits_apply(const P2pSequence *user, const RpSequenceChange *change)
{
	P2pSequence then = *user;

	then.min = change->sets_min ? change->min : Max(user->min, change->min);
	then.max = Min(user->max, change->max);
	then.cycle |= change->cycles;
	return then;
}

/* Shorten the first ids to those of a new sequence with this definition, if they take over half. */
static void
limits_fit(Oid relation, const P2pSequence *user, const P2pSequence *then)
{
	P2pFirstIds fewer;

	if (p2p_sequence_can_be_divided(then) && has_room(then) &&
		(p2p_sequence_end(then) == p2p_sequence_end(user) ||
		 !p2p_sequence_is_after(then, then->first.last,
								p2p_sequence_middle(then, p2p_sequence_end(then)))))
		return;
	fewer = p2p_first_ids_choose(then, then->start, 0);
	rp_first_ids_shorten(relation, fewer.exist ? fewer.last : then->start);
}

/*
 * The sequence becomes a pool. The holder continues where it is, unless its range contains values
 * of other nodes. These continue after their own values, as divide.c expects.
 */
static void
pool_prepare(Oid relation, const P2pSequence *user, int64 increment)
{
	P2pSequence pool = *user;
	uint32 number;
	uint32 step;

	pool.increment = increment;
	pool.first.exist = false;
	pool.first.record = p2p_sequence_record(&pool);
	if (rp_numbers_own(&number, &step) &&
		p2p_sequence_divide(&pool, number, step).max > user->first.last)
		rp_first_ids_end(relation);
	if (rp_first_ids_are_held(relation))
		rp_sequence_divide(relation, 0, 1);
	rp_first_table_clear(relation);
	rp_sequence_start_set(relation, user->start);
	Assert(!rp_first_table_read(relation).exist);
}

pg_noreturn static void
limit_refuse(Oid relation, const P2pSequence *user)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
			errmsg("the new limit of sequence \"%s\" leaves no values for this node",
				   get_rel_name(relation)),
			errdetail("The values up to %lld belong to the node that has created the sequence.",
					  (long long) user->first.last),
			errhint("Run the command on that node. If it has left or joined again, or is past "
					"these values, replace the sequence by a new one."));
}

/* Read the user's definition. Return false unless the sequence has first ids, and is not new. */
static bool
user_read(Oid relation, P2pSequence *user)
{
	if (rp_created_find(relation) != NULL || !rp_sequence_read(relation, user))
		return false;
	user->first = rp_first_table_read(relation);
	*user = p2p_sequence_divide(user, 0, 1);
	return user->first.exist;
}

/* Give the sequence the user's definition for the time of a command. */
static void
definition_open(Oid relation)
{
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

	if (rp_first_ids_are_held(relation))
		suspended = list_append_unique_oid(suspended, relation);
	MemoryContextSwitchTo(old);
	rp_sequence_divide(relation, 0, 1);
	/* the command must not take the last of the first ids for the user's limit */
	Assert(!rp_first_ids_are_held(relation));
}

void
rp_first_limits_alter(Oid relation, const RpSequenceChange *change)
{
	P2pSequence user;
	P2pSequence then;
	bool is_shared; /* all nodes will generate the same values, or have other ones than now */

	rp_first_limits_resume(relation); /* one ALTER TABLE can alter it twice */
	if (!user_read(relation, &user))
		return;
	if (change->increment > 1 && user.increment > 0)
	{
		pool_prepare(relation, &user, change->increment);
		return;
	}
	then = limits_apply(&user, change);
	if (!rp_in_worker)
		limits_fit(relation, &user, &then);
	if (!user_read(relation, &user))
		return;
	Assert(!p2p_sequence_is_after(&user, user.first.last, then.first.last));
	then.first = user.first;
	is_shared = (change->increment != 0 && change->increment != user.increment) ||
				(user.increment > 0 ? then.max < then.start + P2P_NUMBERS
									: then.min > then.start - P2P_NUMBERS);
	if (!is_shared && !has_room(&then) && !rp_in_worker)
		limit_refuse(relation, &user);
	if (is_shared || p2p_sequence_can_be_divided(&then))
		definition_open(relation);
	else
		rp_first_ids_end(relation); /* the nodes keep their starts */
	if (is_shared || !has_room(&then) || !p2p_sequence_can_be_divided(&then))
		rp_first_table_clear(relation);
	Assert(!rp_first_ids_are_held(relation));
	Assert(!rp_first_table_read(relation).exist || has_room(&then));
}

/* For its user, RESTART WITH 1000 skips values. Here it would go back to values that are in use. */
bool
rp_first_limits_ignore(Oid relation, const RpSequenceChange *change, const int64 *restart)
{
	P2pSequence user;
	int64 position;

	if (!user_read(relation, &user) || list_member_oid(suspended, relation))
		return false;
	position = rp_sequence_position(relation, &user);
	return p2p_sequence_is_after(&user, position, user.first.last) && position >= change->min &&
		   position <= change->max &&
		   (restart == NULL ? !change->sets_limits
							: *restart >= user.min && *restart <= user.max) &&
		   !p2p_sequence_is_after(&user, restart != NULL ? *restart : user.start, user.first.last);
}

/* The first ids cannot grow with the limit, because other nodes may have used the next values. */
void
rp_first_limits_resume(Oid relation)
{
	P2pSequence user;
	bool are_few;

	if (!list_member_oid(suspended, relation))
		return;
	suspended = list_delete_oid(suspended, relation);
	are_few = user_read(relation, &user) &&
			  p2p_sequence_is_after(&user, p2p_sequence_end(&user), user.first.end) &&
			  ((double) user.first.last - (double) user.start) * (double) user.increment < MANY_IDS;
	rp_first_ids_hold(relation);
	if (are_few)
		rp_first_ids_end(relation);
	Assert(!are_few || !rp_first_ids_are_held(relation));
}

void
rp_first_limits_note(Oid class_id, Oid object_id, int sub_id)
{
	ObjectAddress object = {class_id, object_id, sub_id};
	MemoryContext old;

	if (rp_in_worker || (class_id != AttrDefaultRelationId && class_id != ConstraintRelationId))
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	noted = lappend(noted, memcpy(palloc_object(ObjectAddress), &object, sizeof(object)));
	MemoryContextSwitchTo(old);
}

/* Leave half of the values of a column's type to the other nodes. */
static void
type_fit(Oid relation, Oid type)
{
	int64 limit = type == INT2OID ? PG_INT16_MAX : PG_INT32_MAX;
	P2pSequence held;

	if (!rp_sequence_read(relation, &held) || !p2p_first_ids_are_held(&held) ||
		held.start > limit || held.start < -limit || held.type_max <= limit)
		return;
	limit = p2p_sequence_middle(&held, limit * held.increment);
	if (p2p_sequence_is_after(&held, held.first.last, limit))
		rp_first_ids_shorten(relation, limit);
	Assert(!rp_first_table_read(relation).exist ||
		   !p2p_sequence_is_after(&held, rp_first_table_read(relation).last, limit));
}

/* The values of a column go into one of this type. Anybody can name a sequence in a default. */
static void
column_fit(Oid table, AttrNumber number, Oid type)
{
	const ListCell *cell;

	if (type != INT2OID && type != INT4OID)
		return;
	foreach(cell, rp_column_sequences(table, number))
	{
		if (has_privs_of_role(GetUserId(), rp_table_owner(lfirst_oid(cell))))
			type_fit(lfirst_oid(cell), type);
	}
}

static void
constraint_fit(Oid constraint)
{
	HeapTuple row = SearchSysCacheCopy1(CONSTROID, ObjectIdGetDatum(constraint));
	const FormData_pg_constraint *form = row != NULL ? (Form_pg_constraint) GETSTRUCT(row) : NULL;
	AttrNumber columns[INDEX_MAX_KEYS];
	AttrNumber keys[INDEX_MAX_KEYS];
	int n;

	if (form == NULL || form->contype != CONSTRAINT_FOREIGN)
		return;
	DeconstructFkConstraintRow(row, &n, columns, keys, NULL, NULL, NULL, NULL, NULL);
	for (int i = 0; i < n; i++)
		column_fit(form->confrelid, keys[i], get_atttype(form->conrelid, columns[i]));
}

void
rp_first_limits_commit(void)
{
	bool read_only = XactReadOnly;
	const ListCell *cell;

	Assert(!rp_in_worker || noted == NIL);
	XactReadOnly = false; /* as it was for the command; a rollback restores it */
	foreach(cell, noted)
	{
		const ObjectAddress *object = lfirst(cell);
		AttrNumber number = (AttrNumber) object->objectSubId;

		if (object->classId == ConstraintRelationId)
			constraint_fit(object->objectId);
		else if (get_rel_name(object->objectId) != NULL &&
				 get_rel_persistence(object->objectId) != RELPERSISTENCE_TEMP)
			column_fit(object->objectId, number, get_atttype(object->objectId, number));
	}
	XactReadOnly = read_only;
}

void
rp_first_limits_reset(void)
{
	suspended = NIL;
	noted = NIL;
}
