/*
 * commands.h
 *	  What the void and the missed schema changes of a node that rewinds can have done.
 */
#ifndef RP_JOIN_REWIND_COMMANDS_H
#define RP_JOIN_REWIND_COMMANDS_H

#include "postgres.h"

#include "transfer/donor_session.h"

typedef struct RpRewindCommands
{
	const char *void_xids; /* text of an array: the void transactions that have a schema change */
	uint64 first_xid;      /* the least xid of all void transactions; 0 = none is known */
	const char *gap;       /* a sentence if some commands are not known, or NULL */
	const char *hidden;    /* a command whose effect no comparison of schemas shows, or NULL */
	bool change_any_rows;  /* any table can have other rows than the change logs say */
	List *relations;       /* char *: otherwise only the relations of these names, in any schema */
	List *keys;            /* char *: the objects that they have created, dropped or renamed */
	List *extensions;      /* char *: the extensions that they have updated */
	List *publications;    /* char *: those that they name, if replicate_ddl() has sent them */
} RpRewindCommands;

/* Read the void commands here, and the missed ones from the sponsor. Call this in a write. */
RpRewindCommands *rp_rewind_commands(RpJoin *join);

#endif /* RP_JOIN_REWIND_COMMANDS_H */
