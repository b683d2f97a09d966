/*
 * publish.h
 *	  Sends the schema changes of this node to the others.
 */
#ifndef RP_SCHEMA_PUBLISH_H
#define RP_SCHEMA_PUBLISH_H

#include "postgres.h"

#include "schema/columns.h"

/* Install the hooks. */
void		rp_publish_install(void);
/* Return whether this process is running a schema change that it will send. *command lacks its objects. */
bool		rp_publish_current(RpTableCommand *command);
/* Run one command in this session, and send it even if commands of its kind are not sent. */
void		rp_publish_command(const char *text);

/*
 * setval() has raised a sequence of this node: let the other nodes continue after this value, too, unless
 * they are further already.
 */
void		rp_publish_sequence(Oid sequence, int64 value);

#endif							/* RP_SCHEMA_PUBLISH_H */
