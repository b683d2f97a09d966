/*
 * pinned_settings.c
 *	  Fixed values for the settings that change what a value or a name means.
 */
#include "postgres.h"

#include "mb/pg_wchar.h"
#include "utils/guc.h"

#include "support/pinned_settings.h"
#include "support/usual_settings.h"

/*
 * Settings that change what a value means, what its text looks like, or which object a name
 * denotes.
 */
static const struct
{
	const char *name;
	const char *value;
} pinned[] = {
	{"search_path", RP_PINNED_SEARCH_PATH},
	{"DateStyle", "ISO"},
	{"IntervalStyle", "postgres"},
	{"TimeZone", "UTC"},
	{"extra_float_digits", "3"},
	{"bytea_output", "hex"},
	{"lc_monetary", "C"},
	{"lc_numeric", "C"},
	{"lc_time", "C"},
	{"xmlbinary", "base64"},
	{"xmloption", "content"},
	{"array_nulls", "on"},
};

bool rp_settings_are_pinned = false;

void
rp_settings_pin(void)
{
	for (size_t i = 0; i < lengthof(pinned); i++)
		SetConfigOption(pinned[i].name, pinned[i].value, PGC_SUSET, PGC_S_OVERRIDE);
	/*
	 * send and receive functions of some types (jsonb, text[]) convert from and to client_encoding
	 */
	SetConfigOption("client_encoding", GetDatabaseEncodingName(), PGC_SUSET, PGC_S_OVERRIDE);
	rp_settings_are_pinned = true;
	rp_usual_settings_take();
}

void
rp_pinned_settings_set(void)
{
	for (size_t i = 0; i < lengthof(pinned); i++)
		rp_setting_override(pinned[i].name, pinned[i].value);
}

int
rp_settings_pin_level(void)
{
	int level = NewGUCNestLevel();

	rp_pinned_settings_set();
	rp_setting_override("client_encoding", GetDatabaseEncodingName());
	return level;
}

void
rp_setting_override(const char *name, const char *value)
{
	const char *now = GetConfigOption(name, true, false);

	/* some settings read a file when they are set */
	if (now == NULL || strcmp(now, value) != 0)
		(void) set_config_option(name, value, PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0,
								 false);
}
