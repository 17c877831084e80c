// Nearly every user of the detector also needs its parts, so one import brings them all.
@_exported public import Events
@_exported public import Models
@_exported public import Profiles
@_exported public import RecordStore
@_exported public import Rules
