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
	MemoryContext memory; /* holds all lists below; survives the command */
	List *objects;        /* created or altered: ObjectAddress * */
	List *relations;      /* Oids of created, altered or dropped relations */
	List *targets;        /* that the statement names: ObjectAddress * */
	List *schemas;        /* Oid of altered schemas */
	/*
	 * The names that are sent to other nodes, char * (see "Names" in touched.c). Complete after
	 * rp_touched_finish.
	 */
	List *subjects;
	List *keys;
	List *named;       /* relations that the statement names, char * */
	const char *index; /* name of the last index created or altered on the named table; "" = none */
	bool permanent;    /* it has touched an object that all nodes have */
	bool local; /* it has touched an object that only this node has, such as a temporary table */
	bool lasting_local;  /* a local object that outlives the session: an excluded table */
	bool names_local;    /* the text of the statement may name a local object */
	bool uses_temporary; /* something that it has created or altered needs a temporary object */
	bool reaches_table;  /* a table is or uses something that it has touched */
	bool repeats;        /* running the command again would fail: it created or dropped something */
} RpTouched;

/*
 * Initialize *touched in CurrentMemoryContext, before the command runs. statement is NULL if the
 * command names no object.
 */
void rp_touched_begin(RpTouched *touched, Node *statement);
/*
 * From now on, record in *touched what the commands of this process touch; NULL stops the
 * recording. Returns the previous pointer, which the caller must restore, also after an ERROR.
 */
RpTouched *rp_touched_watch(RpTouched *touched);
/* After the command: look up the names of the objects. Needs no open catalog. */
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
