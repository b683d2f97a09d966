/*
 * schema_renames.h
 *	  Tells a schema from another one that has got its name.
 */
#ifndef RP_SCHEMA_SCHEMA_RENAMES_H
#define RP_SCHEMA_SCHEMA_RENAMES_H

#include "postgres.h"

#include "schema/line.h"

/* Return how many renames of schemas this node has seen. Call this before a local command runs. */
int32 rp_schema_renames_seen(void);
/* Record a local command that is sent, if it renames a schema. Returns the count that it carries.
 */
int32 rp_schema_renames_send(const Node *statement, int32 seen);
/* Record a command of another node, whether it runs here or not. */
void rp_schema_renames_receive(const RpSchemaLine *line);
/* ERROR if a command that has just run here has used a schema that had another name on its origin.
 */
void rp_schema_renames_check(const RpSchemaLine *line, const RpTouched *touched);

#endif /* RP_SCHEMA_SCHEMA_RENAMES_H */
