/*
 * sql_command.c
 *	  Runs a command that can run code of users.
 */
#include "postgres.h"

#include "executor/spi.h"

#include "query/sql_command.h"

void
rp_sql_command_run(const char *text)
{
	if (SPI_connect() != SPI_OK_CONNECT || SPI_execute(text, false, 0) < 0 ||
		SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not run \"%s\"", text);
}
