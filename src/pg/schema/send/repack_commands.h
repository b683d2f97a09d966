/*
 * repack_commands.h
 *	  The commands of pg_repack that stay on their node.
 */
#ifndef RP_SCHEMA_SEND_REPACK_COMMANDS_H
#define RP_SCHEMA_SEND_REPACK_COMMANDS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Return whether a statement creates, enables or drops an object of a run of pg_repack. */
bool rp_is_repack_command(Node *statement);

#endif /* RP_SCHEMA_SEND_REPACK_COMMANDS_H */
