/*
 * touched.h
 *	  The objects that a schema change has created, altered or dropped.
 */
#ifndef RP_SCHEMA_TOUCHED_H
#define RP_SCHEMA_TOUCHED_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "catalog/objectaddress.h"
#include "nodes/pg_list.h"

typedef struct RpTouched
{
	MemoryContext memory; /* of all that follows; survives the command */
	List *objects;        /* created or altered: ObjectAddress * */
	List *relations;      /* Oid of relations: the same, and the dropped ones */
	List *targets;        /* that the statement names: ObjectAddress * */
	List *schemas;        /* Oid of altered schemas */
	/*
	 * What other nodes are told (Names in touched.c), char *. Complete after rp_touched_finish.
	 */
	List *subjects;
	List *keys;
	List *named;       /* relations that the statement names, char * */
	const char *index; /* name of the last index created or altered on the named table; "" = none */
	bool permanent;    /* something that the other nodes have, too */
	bool local;        /* something that only this node has, such as a temporary table */
	bool lasting_local;  /* such a thing that outlives the session: an excluded table */
	bool names_local;    /* the text of the statement may name such a thing */
	bool uses_temporary; /* something that it has created or altered needs a temporary object */
	bool reaches_table;  /* a table is or uses something that it has touched */
	bool repeats;        /* running the command again would fail: it created or dropped something */
} RpTouched;

/* Begin, in CurrentMemoryContext, before the command runs. NULL: the command names nothing. */
void rp_touched_begin(RpTouched *touched, Node *statement);
/*
 * Note from now on what the commands of this process touch; NULL: nothing. Returns what was noted
 * before, for the caller to restore, also after an ERROR.
 */
RpTouched *rp_touched_watch(RpTouched *touched);
/* After the command: find out the names. Needs no open catalog. */
void rp_touched_finish(RpTouched *touched);

/*
 * Return the owner of the function or view that the command has created or replaced; InvalidOid if
 * there is none. Before rp_touched_finish.
 */
Oid rp_touched_owner(const RpTouched *touched);

/* Return whether the other nodes have this object, too. */
bool rp_touched_is_everywhere(const ObjectAddress *object);

/* Return whether a relation is temporary, or excluded from replication. */
bool rp_touched_is_here_only(Oid relation);

/* Object access hook: note an object. */
void rp_touched_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_SCHEMA_TOUCHED_H */
