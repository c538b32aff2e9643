# Configuration for a Go client from openapi-generator. See docs/guides/api-clients.md.
generatorName: go
additionalProperties:
  packageName: hyperverge
  # Several enums have the same values, and Go constants share one namespace.
  enumClassPrefix: true
globalProperties:
  apiTests: false
# The constructor of the model `Channel` is `NewChannel`, so no model can have that name.
modelNameMappings:
  NewApiToken: ApiTokenInput
  NewBacktest: BacktestInput
  NewChannel: ChannelInput
  NewComment: CommentInput
  NewCorrection: CorrectionInput
  NewEnrollmentToken: EnrollmentTokenInput
  NewExpect: ExpectInput
  NewMaintenanceWindow: MaintenanceWindowInput
  NewObjective: ObjectiveInput
  NewPerson: PersonInput
  NewRegion: RegionInput
  NewReportSchedule: ReportScheduleInput
  NewRoute: RouteInput
  NewSecret: SigningSecret
  NewSilence: SilenceInput
  NewStatusPage: StatusPageInput
  NewStatusPost: StatusPostInput
  NewStatusUpdate: StatusUpdateInput
