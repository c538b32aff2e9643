-- Finds the regions that may be outliers without reading every baseline.
CREATE INDEX bands_delayed ON bands (delay_us) WHERE delay_us IS NOT NULL;
