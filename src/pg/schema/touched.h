/*
 * touched.h
 *	  The objects that a schema change has created, altered or dropped.
 */
#ifndef RP_SCHEMA_TOUCHED_H
#define RP_SCHEMA_TOUCHED_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "catalog/objectaddress.h"
#include "nodes/parsenodes.h"
#include "utils/hsearch.h"

/* The objects that one schema change has created, altered or dropped. */
typedef struct RpTouched
{
	MemoryContext memory; /* holds all lists below; survives the command */
	List *objects;        /* ObjectAddress *: created or altered objects */
	List *created;        /* those of them that are new or replaced */
	List *replicated;     /* those of them that all nodes had before */
	List *relations;      /* Oids of created, altered or dropped relations */
	List *inheriting;     /* Oids of relations that have got or lost a parent */
	List *models;         /* Oids of the relations that CREATE TABLE names after LIKE */
	List *redefined;      /* String *: columns that get a new type or expression */
	List *targets;        /* ObjectAddress *: objects that the statement names */
	List *formerly_used;  /* Form_pg_depend: what the dropped objects have used */
	List *bindings;       /* of targets and dropped objects, before the command (bindings.h) */
	List *schemas;        /* Oids of altered schemas */
	/* char *: kind and identity of each object, for rp_definitions(); see rp_touched_finish() */
	List *keys;
	bool names_relation; /* the statement names a relation that all nodes have */
	const char *index; /* name of the last index created or altered on the named table; "" = none */
	bool permanent;    /* the command touched an object that all nodes have */
	/* the command touched an object that only this node has, such as a temporary table */
	bool local;
	/* the command touched a local object that outlives the session: an excluded table */
	bool lasting_local;
	bool parts;       /* the command touched a trigger, rule, policy or constraint of any table */
	bool names_local; /* the text of the statement may name a local object */
	bool uses_temporary; /* an object of the command needs a temporary object */
	Oid unlogged;        /* the table of an ALTER TABLE, if it was unlogged before */
	bool repeats;  /* the command created or dropped an object, so running it again would fail */
	int naccesses; /* how often an object was created, altered or dropped */
	HTAB *listed;  /* what objects and relations have; NULL at first */
} RpTouched;

/*
 * Initialize *touched in CurrentMemoryContext, before the command runs. statement is NULL if the
 * command names no object.
 */
void rp_touched_begin(RpTouched *touched, Node *statement);

/*
 * Start recording in *touched which objects the commands of this process touch. NULL stops the
 * recording. Returns the previous pointer, which the caller must restore, even after an ERROR.
 */
RpTouched *rp_touched_watch(RpTouched *touched);

/*
 * Complete *touched after the command has run: look up the names of the objects, and set the flags.
 * Clears touched->objects. Does not need rp_catalog_open().
 */
void rp_touched_finish(RpTouched *touched);

/*
 * Return the owner of the function or view that the command has created or replaced, or InvalidOid
 * if there is none. Call this before rp_touched_finish().
 */
Oid rp_touched_owner(const RpTouched *touched);

/* Return whether the other nodes have this object, too. */
bool rp_touched_is_everywhere(const ObjectAddress *object);

/* Return whether a relation is temporary, or excluded from replication. */
bool rp_touched_is_here_only(Oid relation);

/*
 * Object access hook: add a created, altered or dropped object to the RpTouched that was passed to
 * rp_touched_watch(), if any.
 */
void rp_touched_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg);

#endif /* RP_SCHEMA_TOUCHED_H */
